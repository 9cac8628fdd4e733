# Rotates all four CAs of the TalosCluster "prod" in the same namespace.
# Without caRotation, only the Talos and Kubernetes CAs rotate and no node reboots.
apiVersion: ichor.maesh.dev/v1alpha1
kind: TalosOperation
metadata:
  name: rotate-all-cas
  namespace: ichor-system
spec:
  clusterRef:
    name: prod
  type: ca-rotation
  caRotation:
    targets: [talos, kubernetes, etcd, kubernetes-aggregator]
