{{/* The name of the controller's objects, and the prefix of all others. */}}
{{- define "ichor.name" -}}
{{ .Values.fullnameOverride | default .Release.Name }}
{{- end }}

{{- define "ichor.selector" -}}
app.kubernetes.io/name: {{ .Chart.Name }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "ichor.labels" -}}
{{ include "ichor.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{/*
An object's labels and annotations. Takes a dict with `root`, and optionally the object's own `labels` and `annotations`,
which override the common ones. Only `discoveryLabels`, by which Prometheus or Grafana finds an object, can replace a
label that the chart sets.
*/}}
{{- define "ichor.metadata" -}}
{{- $values := .root.Values }}
{{- $standard := include "ichor.labels" .root | fromYaml }}
{{- $labels := dict }}
{{- range list ($values.global).commonLabels $values.commonLabels .labels }}
{{- if kindIs "map" . }}
{{- range $key, $value := . }}
{{- $_ := set $labels $key (toString $value) }}
{{- end }}
{{- end }}
{{- end -}}
labels:
  {{- mergeOverwrite $labels $standard (.discoveryLabels | default dict) | toYaml | nindent 2 }}
{{- with mergeOverwrite (dict) ($values.commonAnnotations | default dict) (.annotations | default dict) }}
annotations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/* An alert's link to the troubleshooting page, if that has an address. Takes (list $ ANCHOR). */}}
{{- define "ichor.runbook" -}}
{{- $anchor := index . 1 }}
{{- with (index . 0).Values.prometheusRule.runbookURL }}
{{- printf "runbook_url: %s" (printf "%s#%s" . $anchor | quote) | nindent 12 }}
{{- end }}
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
  name: {{ include "ichor.name" $root }}-{{ index . 2 }}
  {{- with $namespace }}
  namespace: {{ . | quote }}
  {{- end }}
  {{- include "ichor.metadata" (dict "root" $root) | nindent 2 }}
{{- end }}

{{/* Binds a role to the controller. Takes (list $ SUFFIX NAMESPACE). */}}
{{- define "ichor.binding" -}}
{{- $root := index . 0 -}}
{{ include "ichor.rbacHeader" (list $root "RoleBinding" (index . 1) (index . 2)) }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: {{ if not (index . 2) }}Cluster{{ end }}Role
  name: {{ include "ichor.name" $root }}-{{ index . 1 }}
subjects:
  - kind: ServiceAccount
    name: {{ include "ichor.name" $root }}
    namespace: {{ $root.Release.Namespace | quote }}
{{- end }}
