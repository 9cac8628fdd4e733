image:
  # Required. Only a packaged release has a default, because this image can read your clusters' keys.
  repository: ""
  # Defaults to the chart's appVersion. A digest takes precedence.
  tag: ""
  digest: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Replicas share the clusters. If one stops, another resumes its rotations.
replicas: 2

# Existing namespaces to manage in addition to the release's own. The controller has no rights in any other.
namespaces: []
# Manage every namespace instead. The controller can then read every Secret and ConfigMap in the cluster, which
# usually amounts to cluster-admin. Only the admission policies keep it from changing those that are not its own.
clusterWide: false

# Enforce the roles with admission policies, on Kubernetes 1.30 and newer. Without them, anyone who can edit a
# RotationPolicy or a TalosOperation can obtain keys.
admissionPolicies: true

logLevel: info

# Absolute paths of the programs that spec.evacuationHook may name. Mount them with extraVolumes.
evacuationHooks: []

ui:
  enabled: false
  # A kubernetes.io/tls Secret in the release's namespace. Required with the UI.
  tlsSecret: ""

# Enough for about 100 clusters.
resources:
  requests:
    cpu: 100m
    memory: 192Mi
  limits:
    memory: 768Mi

priorityClassName: ""
nodeSelector: {}
# Replaces the default, which prefers a different node for each replica.
affinity: {}
# The controller must keep running when the only available node is a control plane that it cordoned itself.
tolerations:
  - key: node-role.kubernetes.io/control-plane
    operator: Exists
    effect: NoSchedule
  - key: node.kubernetes.io/unschedulable
    operator: Exists
    effect: NoSchedule

podAnnotations: {}
extraArgs: []
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

networkPolicy:
  enabled: false
  # Peers that may reach the metrics and UI ports. Empty allows any peer.
  ingressFrom: []
  # TCP ports of the Kubernetes API, etcd, the kubelet, apid and trustd. DNS is always allowed.
  egressPorts: [443, 6443, 2379, 2380, 10250, 50000, 50001]

serviceMonitor:
  enabled: false
  labels: {}
  interval: 30s

prometheusRule:
  enabled: false
  labels: {}
  # Where your team reads Ichor's troubleshooting page. Each alert links to a section of it.
  runbookURL: docs/troubleshooting.md
  # How long one stage may take before IchorRotationStuck fires.
  stuckAfterSeconds: 7200

grafanaDashboard:
  enabled: false
  labels:
    grafana_dashboard: "1"
