{{- if include "ichor.admission.enabled" . }}
{{ include "ichor.admission.header" (list . "warnings" "Warn") }}
spec:
  failurePolicy: Ignore
  {{- include "ichor.admission.userWrites" (list . "talosoperations" "rotationpolicies") | nindent 2 }}
    {{- include "ichor.admission.confirmations" . | nindent 4 }}
    - name: committed
      expression: >-
        variables.old.?status.?clusters.orValue([]).filter(cluster,
        has(cluster.current) && cluster.current.kind == 'etcdEncryption'
        && (cluster.current.state == 'Committed' || has(cluster.pair)))
  validations:
    - expression: >-
        size(variables.committed) == 0
        || ['provider', 'kms', 'resources', 'retainKeys', 'keySecretRef', 'backupKey'].all(field,
        variables.new.spec.?etcdEncryption[?field] == variables.old.spec.?etcdEncryption[?field])
      messageExpression: >-
        'The key change is queued: it applies to ' + string(variables.committed[0].name) + ' after '
        + string(variables.committed[0].current.operation) + ' completes.'
    - expression: >-
        variables.old.?status.?stage.orValue('Pending') in ['Pending', 'Accepting']
        || ['provider', 'kms', 'resources', 'retainKeys', 'keyFrom', 'keyName'].all(field,
        variables.new.spec.?keyRotation[?field] == variables.old.spec.?keyRotation[?field])
      message: This operation is past Accepting, so it keeps its key. Create another operation for the change.
    {{- range $does, $name := dict "acknowledges" "acknowledged-by" "approves" "approved-by" }}
    - expression: >-
        !variables.{{ $does }} || {{ include "ichor.cel.annotation" (list "new" $name) }} != ''
      messageExpression: >-
        'The report will not name you. Use the ichor command, or set the annotation ichor.maesh.dev/{{ $name }}='
        + request.userInfo.username + ' in the same write.'
    {{- end }}
{{- end }}
