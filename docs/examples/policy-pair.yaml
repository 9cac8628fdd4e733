# One side of an Active/Standby pair. The other side differs only in the name of its cluster.
apiVersion: ichor.maesh.dev/v1alpha1
kind: RotationPolicy
metadata:
  name: pair
  namespace: ichor-system
spec:
  clusters:
    names: [east]
  etcdEncryption:
    interval: 168h
    deterministic:
      rootSecretRef:
        name: derivation-root
      # Choose your own: openssl rand -hex 16
      replicationGroupID: 3f0c1d6a9b7e4852a1c4e07d5b92f638
      activationPolicy: manual
