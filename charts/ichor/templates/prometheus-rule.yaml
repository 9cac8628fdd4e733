{{- if .Values.prometheusRule.enabled }}
{{- $stuckAfter := int .Values.prometheusRule.stuckAfterSeconds }}
{{- $waiting := `ichor_operation_info{reason=~"AwaitingCredentials|AwaitingClients|WaitingApproval|PausedByUser"}` }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "ichor.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  {{- include "ichor.metadata" (dict "root" . "discoveryLabels" .Values.prometheusRule.labels "annotations" .Values.prometheusRule.annotations) | nindent 2 }}
spec:
  groups:
    # Every replica reports every cluster, so each rule takes the maximum.
    # Every alert has the label namespace, which an AlertmanagerConfig matches on by default.
    - name: ichor
      rules:
        # After a wait for a person, the stage gets its full time again.
        - alert: IchorRotationStuck
          expr: |
            time() - max by (cluster_namespace, cluster, operation) (ichor_operation_stage_start_time_seconds) > {{ $stuckAfter }}
            and max by (cluster_namespace, cluster, operation) (ichor_operation_info{phase!="Completed", reason!="Superseded"})
            unless on (cluster_namespace, cluster, operation) max_over_time({{ $waiting }}[{{ $stuckAfter }}s])
          for: 5m
          labels: { severity: warning, namespace: {{ .Release.Namespace | quote }} }
          annotations:
            summary: A rotation has stayed in one stage for too long.
            {{- include "ichor.runbook" (list $ "ichorrotationstuck") }}
        - alert: IchorRotationWaiting
          expr: |
            max by (cluster_namespace, cluster, operation, reason) ({{ $waiting }}
            unless (ichor_operation_info{reason="WaitingApproval"} and on (cluster_namespace, cluster) ichor_policy_approval_automatic == 1))
          for: 10m
          labels: { severity: warning, namespace: {{ .Release.Namespace | quote }} }
          annotations:
            summary: A rotation is waiting for a person.
            {{- include "ichor.runbook" (list $ "ichorrotationwaiting") }}
        - alert: IchorRotationFailing
          expr: |
            max by (cluster_namespace, cluster, operation) (ichor_operation_info{phase="Paused", reason!="PausedByUser"}
            or ichor_operation_info{phase="Pending", reason!~"Starting|ForeignOperation|Superseded"}) == 1
          for: 10m
          labels: { severity: critical, namespace: {{ .Release.Namespace | quote }} }
          annotations:
            summary: A rotation is blocked or refused.
            {{- include "ichor.runbook" (list $ "ichorrotationfailing") }}
        - alert: IchorRotationOverdue
          expr: |
            time() - max by (cluster_namespace, cluster, policy) (ichor_policy_next_run_timestamp_seconds) > 86400
            unless on (cluster_namespace, policy) ichor_policy_suspended == 1
          for: 5m
          labels: { severity: warning, namespace: {{ .Release.Namespace | quote }} }
          annotations:
            summary: A scheduled rotation is more than a day late.
            {{- include "ichor.runbook" (list $ "ichorrotationoverdue") }}
        - alert: IchorNodeDeploymentFailed
          expr: |
            max by (cluster_namespace, cluster, node) (ichor_policy_node_deploy_failed) == 1
          for: 5m
          labels: { severity: critical, namespace: {{ .Release.Namespace | quote }} }
          annotations:
            summary: A node has not loaded the new key revision.
            {{- include "ichor.runbook" (list $ "ichornodedeploymentfailed") }}
        - alert: IchorPolicyInvalid
          expr: |
            max by (cluster_namespace, policy) (ichor_policy_valid) == 0
          for: 5m
          labels: { severity: warning, namespace: {{ .Release.Namespace | quote }} }
          annotations:
            summary: A RotationPolicy is invalid and rotates nothing.
            {{- include "ichor.runbook" (list $ "ichorpolicyinvalid") }}
        - alert: IchorPolicyBlocked
          expr: |
            max by (cluster_namespace, cluster, policy) (ichor_policy_cluster_blocked) == 1
          for: 15m
          labels: { severity: warning, namespace: {{ .Release.Namespace | quote }} }
          annotations:
            summary: A cluster of a RotationPolicy needs attention.
            {{- include "ichor.runbook" (list $ "ichorpolicyblocked") }}
        # The other causes have their own alerts.
        - alert: IchorPolicyNotReady
          expr: |
            max by (cluster_namespace, policy) (ichor_policy_ready) == 0
            unless on (cluster_namespace, policy)
            (ichor_policy_valid == 0 or ichor_policy_rollout_stopped == 1 or ichor_policy_standby_cannot_read == 1)
          for: 15m
          labels: { severity: warning, namespace: {{ .Release.Namespace | quote }} }
          annotations:
            summary: A RotationPolicy selects no cluster, skips a secret, or cannot export or act.
            {{- include "ichor.runbook" (list $ "ichorpolicynotready") }}
        - alert: IchorApprovalPending
          expr: |
            max by (cluster_namespace, cluster) (ichor_policy_approval_pending) == 1
          for: 5m
          labels: { severity: info, namespace: {{ .Release.Namespace | quote }} }
          annotations:
            summary: A key revision is waiting for approval.
            {{- include "ichor.runbook" (list $ "ichorapprovalpending") }}
        - alert: IchorTimedApprovalSoon
          expr: |
            max by (cluster_namespace, cluster) (ichor_policy_approval_deadline_timestamp_seconds) - time() < 600
          labels: { severity: warning, namespace: {{ .Release.Namespace | quote }} }
          annotations:
            summary: A key revision will be approved automatically within ten minutes.
            {{- include "ichor.runbook" (list $ "ichortimedapprovalsoon") }}
        - alert: IchorStandbyNotPrepared
          expr: |
            max by (cluster_namespace, cluster) (ichor_policy_standby_prepared) == 0
          for: 10m
          labels: { severity: warning, namespace: {{ .Release.Namespace | quote }} }
          annotations:
            summary: The Standby cluster has not loaded the pending key.
            {{- include "ichor.runbook" (list $ "ichorstandbynotprepared") }}
        - alert: IchorStandbyCannotRead
          expr: |
            max by (cluster_namespace, policy) (ichor_policy_standby_cannot_read) == 1
          for: 5m
          labels: { severity: critical, namespace: {{ .Release.Namespace | quote }} }
          annotations:
            summary: The Standby cluster lacks the key that the Active writes with.
            {{- include "ichor.runbook" (list $ "ichorstandbycannotread") }}
        - alert: IchorSecretsExposed
          expr: |
            max by (cluster_namespace, cluster) (ichor_cluster_condition{condition="SecretsExposed"}) == 1
          for: 1m
          labels: { severity: critical, namespace: {{ .Release.Namespace | quote }} }
          annotations:
            summary: A node uses or trusts a leaked secret.
            {{- include "ichor.runbook" (list $ "ichorsecretsexposed") }}
        - alert: IchorCAExpiring
          expr: |
            max by (cluster_namespace, cluster, ca) (ichor_cluster_certificate_expiry_timestamp_seconds) - time() < 30 * 86400
          for: 5m
          labels: { severity: critical, namespace: {{ .Release.Namespace | quote }} }
          annotations:
            summary: A CA expires within 30 days.
            {{- include "ichor.runbook" (list $ "ichorcaexpiring") }}
        - alert: IchorAdminCredentialExpiring
          expr: |
            max by (cluster_namespace, cluster, credential) (ichor_cluster_admin_credential_expiry_timestamp_seconds) - time() < 30 * 86400
          for: 5m
          labels: { severity: warning, namespace: {{ .Release.Namespace | quote }} }
          annotations:
            summary: An admin talosconfig or kubeconfig expires within 30 days.
            {{- include "ichor.runbook" (list $ "ichoradmincredentialexpiring") }}
        - alert: IchorBackupStale
          expr: |
            max by (cluster_namespace, cluster) (ichor_cluster_condition{condition="BundleBackupStale"}) == 1
          for: 1h
          labels: { severity: warning, namespace: {{ .Release.Namespace | quote }} }
          annotations:
            summary: The bundle has changed since it was last exported.
            {{- include "ichor.runbook" (list $ "ichorbackupstale") }}
        - alert: IchorBundleSecretStale
          expr: |
            max by (cluster_namespace, cluster) (ichor_cluster_condition{condition="BundleSecretStale"}) == 1
          for: 1h
          labels: { severity: warning, namespace: {{ .Release.Namespace | quote }} }
          annotations:
            summary: The Secret that is synced from git does not hold the keys in use.
            {{- include "ichor.runbook" (list $ "ichorbundlesecretstale") }}
        - alert: IchorWorkloadFailing
          expr: |
            max by (cluster_namespace, cluster) (ichor_cluster_findings{kind="WorkloadFailing"}) > 0
          for: 5m
          labels: { severity: critical, namespace: {{ .Release.Namespace | quote }} }
          annotations:
            summary: A workload is down or cut off from the API after a rotation.
            {{- include "ichor.runbook" (list $ "ichorworkloadfailing") }}
        # IchorSecretsExposed, IchorWorkloadFailing and IchorClusterUnknown cover the other kinds.
        - alert: IchorClusterNeedsAttention
          expr: |
            max by (cluster_namespace, cluster) (ichor_cluster_findings{kind!~"Exposed|WorkloadFailing|Unreadable"}) > 0
          for: 15m
          labels: { severity: warning, namespace: {{ .Release.Namespace | quote }} }
          annotations:
            summary: Ichor has found a problem in a cluster.
            {{- include "ichor.runbook" (list $ "ichorclusterneedsattention") }}
        # A running operation reboots nodes, and blocks if one stays down.
        - alert: IchorClusterUnknown
          expr: |
            max by (cluster_namespace, cluster) (ichor_cluster_status_stale) == 1
            or (max by (cluster_namespace, cluster) (ichor_cluster_findings{kind="Unreadable"}) > 0
            unless on (cluster_namespace, cluster) ichor_operation_info{phase="InProgress", reason!~"AwaitingCredentials|WaitingApproval|AwaitingClients"})
          for: 15m
          labels: { severity: warning, namespace: {{ .Release.Namespace | quote }} }
          annotations:
            summary: Ichor has no recent and complete reading of a cluster.
            {{- include "ichor.runbook" (list $ "ichorclusterunknown") }}
        # The label namespace is absent if a scrape job does not add it.
        - alert: IchorControllerDown
          {{- $ready := printf "ichor_controller_ready{namespace=~\"%s|\"}" .Release.Namespace }}
          expr: |
            absent({{ $ready }}) or min({{ $ready }}) == 0
          for: 15m
          labels: { severity: critical, namespace: {{ .Release.Namespace | quote }} }
          annotations:
            summary: No controller replica is running, or one is not ready.
            {{- include "ichor.runbook" (list $ "ichorcontrollerdown") }}
{{- end }}
