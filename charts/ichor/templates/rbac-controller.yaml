apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "ichor.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  {{- include "ichor.metadata" (dict "root" . "labels" (.Values.serviceAccount).labels "annotations" (.Values.serviceAccount).annotations) | nindent 2 }}
{{- range $namespace := ternary (list "") (include "ichor.namespaces" . | fromJsonArray) .Values.clusterWide }}
---
{{ include "ichor.rbacHeader" (list $ "Role" "controller" $namespace) }}
rules:
  - apiGroups: [ichor.maesh.dev]
    resources: [talosclusters, rotationpolicies]
    verbs: [get, list, watch, patch]
  - apiGroups: [ichor.maesh.dev]
    resources: [talosoperations, talosmachines]
    verbs: [get, list, watch, create, patch, delete]
  - apiGroups: [ichor.maesh.dev]
    resources: [talosclusters/status, talosmachines/status, talosoperations/status, rotationpolicies/status]
    verbs: [update]
  # Secrets hold bundles and exports. ConfigMaps hold audit trails and seed bundles.
  - apiGroups: ['']
    resources: [secrets, configmaps]
    verbs: [get, list, create, patch, delete]
  # In the controller's own cluster, these hold a policy's encrypted export where etcd snapshots show it.
  - apiGroups: [apps]
    resources: [controllerrevisions]
    verbs: [list, create, delete]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [get, create, patch, delete]
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [create]
---
{{ include "ichor.binding" (list $ "controller" $namespace) }}
{{- end }}
{{- if .Values.ui.enabled }}
---
# The UI asks the API server who each caller is and what they may do.
{{ include "ichor.rbacHeader" (list . "Role" "ui-auth" "") }}
rules:
  - apiGroups: [authentication.k8s.io]
    resources: [tokenreviews]
    verbs: [create]
  - apiGroups: [authorization.k8s.io]
    resources: [subjectaccessreviews]
    verbs: [create]
---
{{ include "ichor.binding" (list . "ui-auth" "") }}
{{- end }}
