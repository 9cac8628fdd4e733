{{- if and (include "ichor.admission.enabled" .) (or .Values.clusterWide .Values.namespaces) }}
# RBAC cannot limit a right to the objects that Ichor owns, so this does. It cannot limit reads.
{{ include "ichor.admission.header" (list . "controller-writes" "Deny") }}
spec:
  # It sees every write to these resources, so an error in it must refuse none.
  failurePolicy: Ignore
  matchConstraints:
    resourceRules:
      - apiGroups: ['', apps, coordination.k8s.io]
        apiVersions: ['*']
        operations: [CREATE, UPDATE, DELETE]
        resources: [secrets, configmaps, controllerrevisions, leases]
  matchConditions:
    - name: the-controller
      expression: request.userInfo.username == '{{ include "ichor.admission.controller" . }}'
  variables:
    - name: target
      expression: "oldObject == null ? dyn(object) : dyn(oldObject)"
    - name: isLabelled
      expression: >-
        ['cluster', 'policy'].exists(name, variables.target.metadata.?labels[?('ichor.maesh.dev/' + name)].hasValue())
    # A user may create the bundle Secret, without labels.
    - name: isBundle
      expression: >-
        request.resource.resource == 'secrets' && request.operation == 'UPDATE'
        && (!has(variables.target.data) || 'secrets.yaml' in variables.target.data)
  validations:
    - expression: >-
        request.resource.resource == 'leases' ? request.name.startsWith('ichor-') : variables.isLabelled || variables.isBundle
      reason: Forbidden
      message: Ichor's controller may write only its own Secrets, ConfigMaps, ControllerRevisions and Leases.
    # A Secret of another type can be a service-account token or a bootstrap token.
    - expression: request.operation != 'CREATE' || variables.target.?type.orValue('Opaque') == 'Opaque'
      reason: Forbidden
      message: Ichor's controller may create only Opaque Secrets.
{{- end }}
