apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-metrics
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "ichor.labels" . | nindent 4 }}
spec:
  selector: {{- include "ichor.selector" . | nindent 4 }}
  ports:
    - name: metrics
      port: 8080
      targetPort: metrics
{{- if .Values.ui.enabled }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-ui
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "ichor.labels" . | nindent 4 }}
spec:
  selector: {{- include "ichor.selector" . | nindent 4 }}
  ports:
    - name: ui
      port: 443
      targetPort: ui
      appProtocol: https
{{- end }}
