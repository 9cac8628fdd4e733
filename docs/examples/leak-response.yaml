# Replaces all nine secrets of the TalosCluster "prod" after its secrets.yaml has leaked.
# Each control plane normally reboots twice, and nearly every workload restarts, at most twice.
apiVersion: ichor.maesh.dev/v1alpha1
kind: TalosOperation
metadata:
  name: rotate-everything
  namespace: ichor-system
spec:
  clusterRef:
    name: prod
  type: rotation
  rotation:
    compromised: true
