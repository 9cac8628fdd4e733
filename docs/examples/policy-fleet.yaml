# Rotates every key and CA of a fleet: the canary first, then five clusters at a time.
apiVersion: ichor.maesh.dev/v1alpha1
kind: RotationPolicy
metadata:
  name: fleet
  namespace: ichor-system
spec:
  clusters:
    names: [staging]
    selector:
      matchLabels:
        tier: edge
  etcdEncryption:
    interval: 168h
  serviceAccount:
    interval: 90d
  certificateAuthorities:
    targets: [talos, kubernetes, etcd, kubernetes-aggregator]
    maxAge: 365d
  rollout:
    canary: staging
    soak: 24h
    maxParallel: 5
