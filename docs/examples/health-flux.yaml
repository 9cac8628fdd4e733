# For Flux 2.5 or later. Add this to the Kustomization that applies the TalosCluster.
spec:
  wait: true
  healthCheckExprs:
    - apiVersion: ichor.maesh.dev/v1alpha1
      kind: TalosCluster
      failed: status.conditions.exists(c, c.type == 'Healthy' && c.status == 'False')
      current: status.conditions.exists(c, c.type == 'Healthy' && c.status == 'True')
