# Roles for you to bind to people. Neither can read a bundle Secret, so neither can get admin credentials.
{{ include "ichor.rbacHeader" (list . "Role" "viewer" .Values.clusterWide) }}
rules:
  - apiGroups: [ichor.maesh.dev]
    resources: [talosclusters, talosmachines, talosoperations, rotationpolicies]
    verbs: [get, list, watch]
---
{{ include "ichor.rbacHeader" (list . "Role" "operator" .Values.clusterWide) }}
rules:
  - apiGroups: [ichor.maesh.dev]
    resources: [talosclusters, talosmachines, talosoperations, rotationpolicies]
    verbs: [get, list, watch]
  - apiGroups: [ichor.maesh.dev]
    resources: [talosoperations]
    verbs: [create, patch, delete]
  - apiGroups: [ichor.maesh.dev]
    resources: [rotationpolicies]
    verbs: [patch]
