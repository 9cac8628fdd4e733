{{- define "ichor.selector" -}}
app.kubernetes.io/name: {{ .Chart.Name }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "ichor.labels" -}}
{{ include "ichor.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{- define "ichor.image" -}}
{{- $repository := required "image.repository is required: push the image from `npm run image` to your registry" .Values.image.repository }}
{{- if .Values.image.digest }}
{{- printf "%s@%s" $repository .Values.image.digest }}
{{- else }}
{{- printf "%s:%s" $repository (.Values.image.tag | default .Chart.AppVersion) }}
{{- end }}
{{- end }}

{{/* The namespaces that the chart names, as a JSON list: the release's own, then those in `namespaces`. */}}
{{- define "ichor.namespaces" -}}
{{- if and .Values.clusterWide .Values.namespaces }}
{{- fail "set either clusterWide or namespaces" }}
{{- end }}
{{- prepend (.Values.namespaces | default list) .Release.Namespace | uniq | toJson }}
{{- end }}

{{/* Kind and metadata of a Role or RoleBinding. Takes (list $ KIND SUFFIX NAMESPACE); no namespace means cluster-wide. */}}
{{- define "ichor.rbacHeader" -}}
{{- $root := index . 0 }}
{{- $namespace := index . 3 -}}
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ if not $namespace }}Cluster{{ end }}{{ index . 1 }}
metadata:
  name: {{ $root.Release.Name }}-{{ index . 2 }}
  {{- with $namespace }}
  namespace: {{ . | quote }}
  {{- end }}
  labels: {{- include "ichor.labels" $root | nindent 4 }}
{{- end }}

{{/* Binds a role to the controller. Takes (list $ SUFFIX NAMESPACE). */}}
{{- define "ichor.binding" -}}
{{- $root := index . 0 -}}
{{ include "ichor.rbacHeader" (list $root "RoleBinding" (index . 1) (index . 2)) }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: {{ if not (index . 2) }}Cluster{{ end }}Role
  name: {{ $root.Release.Name }}-{{ index . 1 }}
subjects:
  - kind: ServiceAccount
    name: {{ $root.Release.Name }}
    namespace: {{ $root.Release.Namespace | quote }}
{{- end }}
