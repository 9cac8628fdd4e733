{{- if include "ichor.admission.enabled" . }}
{{- $confirmations := list
  (dict "verb" "acknowledge" "does" "acknowledges" "name" "acknowledged-by" "what" "a hand-off")
  (dict "verb" "approve" "does" "approves" "name" "approved-by" "what" "a key") }}
# A hand-off and an approval each need a verb of their own, and the name that goes into the report must be true.
{{ include "ichor.admission.header" (list . "confirmations" "Deny") }}
spec:
  failurePolicy: Fail
  {{- include "ichor.admission.userWrites" (list . "talosoperations" "rotationpolicies") | nindent 2 }}
    {{- include "ichor.admission.confirmations" . | nindent 4 }}
    - name: isController
      expression: authorizer.requestResource.subresource('status').check('update').allowed()
    - name: isRunning
      expression: variables.old.?status.?phase.orValue('') in ['InProgress', 'Paused']
    - name: isInUse
      expression: variables.isRunning || {{ include "ichor.cel.annotation" (list "new" "approve") }} != ''
  validations:
    {{- range $confirmations }}
    {{- $name := include "ichor.cel.annotation" (list "new" .name) }}
    - expression: >-
        !variables.{{ .does }} || {{ include "ichor.cel.may" .verb }}
      reason: Forbidden
      messageExpression: >-
        'To {{ .verb }} {{ .what }}, you need the verb {{ .verb }} on ' + request.resource.resource + '.'
    # The UI and a restore from a backup write other people's names, with the controller's rights.
    - expression: >-
        (variables.{{ .does }}
        ? {{ $name }} in ['', request.userInfo.username]
        : {{ include "ichor.cel.keepsAnnotation" .name }} || {{ $name }} == '' && !variables.isInUse)
        || variables.isController
      reason: Forbidden
      messageExpression: >-
        'The annotation ichor.maesh.dev/{{ .name }} changes only when you {{ .verb }} {{ .what }}, and must then be '
        + request.userInfo.username + '.'
    {{- end }}
    - expression: >-
        !variables.acknowledges && !variables.approves || !variables.isRunning
        || variables.old.status.stage in ['Pending', 'Accepting', 'AwaitingCredentials']
        || ({{ include "ichor.cel.keepsAnnotation" "acknowledged-by" }}
        && {{ include "ichor.cel.keepsAnnotation" "approved-by" }})
      reason: Forbidden
      message: The operation has already passed its hand-off and approval.
    # A timer approves, and so does a side that takes itself for the Standby. Anyone may halt a timer.
    - expression: >-
        oldObject == null
        || {{ include "ichor.cel.keeps" "spec.etcdEncryption.deterministic" }}
        || {{ include "ichor.cel.keeps" "spec.etcdEncryption.deterministic.standbyMarker" }}
        && variables.new.spec.etcdEncryption.deterministic.activationPolicy == 'manual'
        || {{ include "ichor.cel.may" "approve" }}
      reason: Forbidden
      message: Changing how a pair's revisions are approved requires the verb approve on rotationpolicies.
    # A policy recognizes its runs by these annotations.
    - expression: >-
        request.resource.resource != 'talosoperations'
        || ['policy', 'run', 'revision', 'settings', 'key-check-value', 'approval'].map(name, 'ichor.maesh.dev/' + name)
        .all(key, variables.new.?metadata.?annotations[?key] == variables.old.?metadata.?annotations[?key])
        || variables.isController
      reason: Forbidden
      message: Only the controller sets the annotations that tie an operation to a RotationPolicy. Leave them out of a copy.
    # The policy changes one of these annotations with each such write, so this also stops an administrator's patch.
    - expression: >-
        {{ include "ichor.cel.annotation" (list "old" "key-check-value") }} == ''
        || ['awaitApproval', 'keyFrom', 'keyName', 'provider', 'kms', 'resources', 'retainKeys'].all(field,
        variables.new.?spec.?keyRotation[?field] == variables.old.?spec.?keyRotation[?field])
        || {{ include "ichor.cel.setsAnnotation" "approval" }}
        || {{ include "ichor.cel.setsAnnotation" "key-check-value" }}
        || {{ include "ichor.cel.setsAnnotation" "settings" }}
      reason: Forbidden
      message: >-
        This operation is a revision of an Active/Standby pair, so only its policy may approve or change it.
        On the Active, run: ichor policy approve
{{- if .Capabilities.APIVersions.Has "admissionregistration.k8s.io/v1/MutatingAdmissionPolicy" }}
---
# Fills in the name, so that a plain `kubectl annotate` is recorded too.
{{ include "ichor.admission.header" (list . "confirmation-names" "Mutate") }}
spec:
  failurePolicy: Fail
  reinvocationPolicy: Never
  {{- include "ichor.admission.userWrites" (list . "talosoperations" "rotationpolicies") | nindent 2 }}
    {{- include "ichor.admission.confirmations" . | nindent 4 }}
  mutations:
    {{- range $confirmations }}
    - patchType: JSONPatch
      jsonPatch:
        expression: >-
          !variables.{{ .does }} || {{ include "ichor.cel.setsAnnotation" .name }} ? []
          : has(variables.new.metadata.annotations)
          ? [JSONPatch{op: 'add', path: '/metadata/annotations/ichor.maesh.dev~1{{ .name }}', value: request.userInfo.username}]
          : [JSONPatch{op: 'add', path: '/metadata/annotations', value: {'ichor.maesh.dev/{{ .name }}': request.userInfo.username}}]
    {{- end }}
{{- end }}
{{- end }}
