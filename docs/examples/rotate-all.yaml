# Rotates all nine secrets of the TalosCluster "prod" in the same namespace.
# To choose some, list them in spec.rotation.targets.
apiVersion: ichor.maesh.dev/v1alpha1
kind: TalosOperation
metadata:
  name: rotate-all
  namespace: ichor-system
spec:
  clusterRef:
    name: prod
  type: rotation
