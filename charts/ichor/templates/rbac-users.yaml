{{- /* The Roles exist in every mode, so that a change of mode breaks no RoleBinding. */}}
{{- $scopes := include "ichor.namespaces" . | fromJsonArray }}
{{- if or .Values.clusterWide .Values.namespaces }}
{{- $scopes = append $scopes "" }}
{{- end }}
{{- range $namespace := $scopes }}
---
{{ include "ichor.rbacHeader" (list $ "Role" "viewer" $namespace) }}
rules:
  - apiGroups: [ichor.maesh.dev]
    resources: [talosclusters, talosmachines, talosoperations, rotationpolicies]
    verbs: [get, list, watch]
---
# Cannot read Secrets, so the admission policies refuse it any choice of keys or recipients.
{{ include "ichor.rbacHeader" (list $ "Role" "operator" $namespace) }}
rules:
  - apiGroups: [ichor.maesh.dev]
    resources: [talosclusters, talosmachines, talosoperations, rotationpolicies]
    verbs: [get, list, watch]
  - apiGroups: [ichor.maesh.dev]
    resources: [talosoperations]
    verbs: [create, patch, delete, acknowledge, approve]
  - apiGroups: [ichor.maesh.dev]
    resources: [rotationpolicies]
    verbs: [patch, approve]
{{- end }}
