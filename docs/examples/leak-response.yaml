# Replaces all nine secrets of the TalosCluster "prod" after its secrets.yaml has leaked.
# Each control plane normally reboots twice, and each workload that may use the API restarts at most twice.
apiVersion: ichor.maesh.dev/v1alpha1
kind: TalosOperation
metadata:
  name: rotate-everything
  namespace: ichor-system
spec:
  clusterRef:
    name: prod
  type: rotation
  restartWorkloads: Needed
  rotation:
    compromised: true
