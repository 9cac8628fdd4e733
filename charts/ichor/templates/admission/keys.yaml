{{- if include "ichor.admission.enabled" . }}
# Whoever chooses a key, a recipient or a bundle must be able to read the keys anyway. The right covers the namespace,
# because a policy can select any cluster and name any Secret in it.
{{ include "ichor.admission.header" (list . "policy-keys" "Deny") }}
spec:
  failurePolicy: Fail
  {{- include "ichor.admission.userWrites" (list . "rotationpolicies") | nindent 2 }}
    - name: choosesKeys
      expression: >-
        has(variables.new.spec.export) || ['keySecretRef', 'backupKey', 'kms', 'deterministic'].exists(field,
        variables.new.spec.?etcdEncryption[?field].hasValue())
  validations:
    {{- include "ichor.admission.keyField" "spec.export" | nindent 4 }}
    {{- range list "keySecretRef" "backupKey" "kms" "deterministic.rootSecretRef" "deterministic.replicationGroupID" "deterministic.dimension" }}
    {{- include "ichor.admission.keyField" (print "spec.etcdEncryption." .) | nindent 4 }}
    {{- end }}
    - expression: {{ include "ichor.cel.keeps" "spec.clusters" }} || !variables.choosesKeys || variables.readsSecrets
      reason: Forbidden
      message: This policy supplies or exports keys, so changing spec.clusters requires get on secrets in this namespace.
---
{{ include "ichor.admission.header" (list . "operation-keys" "Deny") }}
spec:
  failurePolicy: Fail
  {{- include "ichor.admission.userWrites" (list . "talosoperations") | nindent 2 }}
  validations:
    {{- include "ichor.admission.keyField" "spec.keyRotation.keyFrom" | nindent 4 }}
    {{- include "ichor.admission.keyField" "spec.keyRotation.kms" | nindent 4 }}
    {{- include "ichor.admission.keyField" "spec.rotation.to" | nindent 4 }}
---
{{ include "ichor.admission.header" (list . "cluster-keys" "Deny") }}
spec:
  failurePolicy: Fail
  {{- include "ichor.admission.userWrites" (list . "talosclusters") | nindent 2 }}
    # Addresses choose nothing, because every peer is verified against the bundle. All other fields are protected.
    - name: changed
      expression: >-
        [variables.new, variables.old].map(side, side.?spec.orValue({}).filter(field,
        !(field in ['endpoints', 'kubernetesEndpoint']) && variables.new.?spec[?field] != variables.old.?spec[?field]))
  validations:
    - expression: variables.changed == [[], []] || variables.readsSecrets
      reason: Forbidden
      messageExpression: >-
        'Changing spec.' + string((variables.changed[0] + variables.changed[1])[0])
        + ' requires get on secrets in this namespace.'
    # Policies select clusters by label.
    {{- include "ichor.admission.keyField" "metadata.labels" | nindent 4 }}
    - expression: >-
        {{ include "ichor.cel.keepsAnnotation" "bundle-exported" }}
        && {{ include "ichor.cel.keepsAnnotation" "export-receipts" }} || variables.readsSecrets
      reason: Forbidden
      message: Recording an export of the bundle requires get on secrets in this namespace.
{{- end }}
