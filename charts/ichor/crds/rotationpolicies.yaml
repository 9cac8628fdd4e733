# Generated from api/v1alpha1 by "npm run generate". Do not edit.
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: rotationpolicies.ichor.maesh.dev
spec:
  group: ichor.maesh.dev
  scope: Namespaced
  names:
    kind: RotationPolicy
    listKind: RotationPolicyList
    plural: rotationpolicies
    singular: rotationpolicy
    shortNames:
      - rpol
    categories:
      - ichor
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - name: Ready
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].status
        - name: Reason
          type: string
          jsonPath: .status.conditions[?(@.type=="UpToDate")].reason
        - name: Suspend
          type: boolean
          jsonPath: .spec.suspend
        - name: Last-Run
          type: date
          jsonPath: .status.lastRun
        - name: Next-Run
          type: string
          jsonPath: .status.nextRun
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
      schema:
        openAPIV3Schema:
          type: object
          description: Creates TalosOperations on a schedule, for one cluster or a fleet.
          required:
            - spec
          properties:
            apiVersion:
              type: string
            kind:
              type: string
            metadata:
              type: object
              properties:
                name:
                  type: string
                  maxLength: 63
                  pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
            spec:
              description: What to rotate, where and when.
              type: object
              required:
                - clusters
              properties:
                clusters:
                  description: The clusters in the policy's namespace that match either field, at most 500.
                  type: object
                  properties:
                    names:
                      description: TalosClusters by name.
                      maxItems: 500
                      type: array
                      items:
                        type: string
                        maxLength: 63
                        pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                    selector:
                      description: TalosClusters by label. `{}` selects all.
                      type: object
                      properties:
                        matchLabels:
                          description: Labels that must all match.
                          type: object
                          additionalProperties:
                            type: string
                        matchExpressions:
                          description: Requirements that must all hold.
                          type: array
                          items:
                            type: object
                            required:
                              - key
                              - operator
                            properties:
                              key:
                                description: The label.
                                type: string
                              operator:
                                description: How to compare it.
                                type: string
                                enum:
                                  - In
                                  - NotIn
                                  - Exists
                                  - DoesNotExist
                              values:
                                description: Values for `In` and `NotIn`.
                                default: []
                                type: array
                                items:
                                  type: string
                etcdEncryption:
                  description: Rotates the etcd encryption key. `{}` uses the defaults.
                  type: object
                  properties:
                    interval:
                      description: Time between rotations. Not used with `keySecretRef`.
                      default: 168h
                      type: string
                      minLength: 2
                      maxLength: 32
                      pattern: ^([0-9]{1,5}d)?([0-9]{1,6}h)?([0-9]{1,6}m)?([0-9]{1,9}s)?$
                    provider:
                      description: Defaults to the current provider, or to secretbox for a pair.
                      type: string
                      enum:
                        - secretbox
                        - aescbc
                        - aesgcm
                        - kms
                    kms:
                      description: The KMS v2 plugin, for the provider `kms`.
                      type: object
                      required:
                        - name
                        - endpoint
                      properties:
                        name:
                          description: Name of the provider. It is part of every ciphertext.
                          type: string
                          maxLength: 63
                          pattern: ^[A-Za-z0-9][-A-Za-z0-9_.]*$
                        endpoint:
                          description: The plugin's socket on each control plane.
                          type: string
                          maxLength: 256
                          pattern: ^unix:\/\/\/[!-~]+$
                        timeoutSeconds:
                          description: Deadline of a call to the plugin.
                          type: integer
                          minimum: 1
                          maximum: 300
                    resources:
                      description: Resources to encrypt. Removing one does not decrypt it.
                      maxItems: 64
                      type: array
                      items:
                        type: string
                        maxLength: 317
                        pattern: ^(\*\.\*?|(\*\.)?[a-z0-9][-a-z0-9]*(\.[a-z0-9][-a-z0-9]*)*)$
                    retainKeys:
                      description: "How many retired keys are stored for restores; it sets `keepRetiredKeys` of each operation. Older ones are pruned only after `bundle-export` has saved them. Only a pair keeps old keys on its nodes: this many, counting the current one."
                      default: 8
                      type: integer
                      minimum: 2
                      maximum: 32
                    keySecretRef:
                      description: Your own key, raw or base64. Changing it starts a rotation.
                      type: object
                      required:
                        - name
                      properties:
                        name:
                          description: Name of a Secret in the policy's namespace.
                          type: string
                          maxLength: 253
                          pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        key:
                          description: Key in the Secret.
                          default: key
                          type: string
                          minLength: 1
                          maxLength: 253
                    backupKey:
                      description: An older key to load for reading. Requires `keySecretRef`.
                      type: object
                      required:
                        - secretRef
                        - provider
                        - name
                      properties:
                        secretRef:
                          description: The key, raw or base64.
                          type: object
                          required:
                            - name
                          properties:
                            name:
                              description: Name of a Secret in the policy's namespace.
                              type: string
                              maxLength: 253
                              pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            key:
                              description: Key in the Secret.
                              default: key
                              type: string
                              minLength: 1
                              maxLength: 253
                        provider:
                          description: The provider that it was used with.
                          type: string
                          enum:
                            - secretbox
                            - aescbc
                            - aesgcm
                        name:
                          description: The name that it had in the EncryptionConfiguration.
                          type: string
                          maxLength: 63
                          pattern: ^[A-Za-z0-9][-A-Za-z0-9_.]*$
                    deterministic:
                      description: Derives the same keys on both sides of an Active/Standby pair.
                      type: object
                      required:
                        - rootSecretRef
                        - replicationGroupID
                      properties:
                        rootSecretRef:
                          description: At least 32 random bytes, the same on both sides.
                          type: object
                          required:
                            - name
                          properties:
                            name:
                              description: Name of a Secret in the policy's namespace.
                              type: string
                              maxLength: 253
                              pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            key:
                              description: Key in the Secret.
                              default: root-key
                              type: string
                              minLength: 1
                              maxLength: 253
                        replicationGroupID:
                          description: An opaque identifier, the same on both sides.
                          type: string
                          maxLength: 128
                          pattern: ^[!-~]+$
                        dimension:
                          description: Separates uses of one root and group.
                          default: etcd-encryption
                          type: string
                          maxLength: 128
                          pattern: ^[!-~]+$
                        activationPolicy:
                          description: How a revision is approved.
                          default: manual
                          type: string
                          enum:
                            - manual
                            - timed-approval
                        approvalDelay:
                          description: Time from the start of a revision to its timed approval.
                          default: 30m
                          type: string
                          minLength: 2
                          maxLength: 32
                          pattern: ^([0-9]{1,5}d)?([0-9]{1,6}h)?([0-9]{1,6}m)?([0-9]{1,9}s)?$
                        requireStandbyReport:
                          description: Forbids a timed approval while no Standby has reported.
                          type: boolean
                        standbyMarker:
                          description: An object that exists only in the Standby, such as the replicator. A cluster without it is Active.
                          default:
                            kind: ConfigMap
                            namespace: kube-system
                            name: ichor-standby
                          type: object
                          required:
                            - kind
                            - namespace
                            - name
                          properties:
                            kind:
                              description: A workload with 0 replicas does not count.
                              type: string
                              enum:
                                - ConfigMap
                                - Deployment
                                - StatefulSet
                            namespace:
                              description: Its namespace in the Talos cluster.
                              type: string
                              maxLength: 63
                              pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                            name:
                              description: Its name.
                              type: string
                              maxLength: 253
                              pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                serviceAccount:
                  description: Rotates the service-account key.
                  type: object
                  properties:
                    interval:
                      description: Time between rotations.
                      default: 90d
                      type: string
                      minLength: 2
                      maxLength: 32
                      pattern: ^([0-9]{1,5}d)?([0-9]{1,6}h)?([0-9]{1,6}m)?([0-9]{1,9}s)?$
                talosToken:
                  description: Rotates `machine.token`. Before Talos 1.14, that reboots every node.
                  type: object
                  properties:
                    interval:
                      description: Time between rotations.
                      default: 90d
                      type: string
                      minLength: 2
                      maxLength: 32
                      pattern: ^([0-9]{1,5}d)?([0-9]{1,6}h)?([0-9]{1,6}m)?([0-9]{1,9}s)?$
                bootstrapToken:
                  description: Rotates `cluster.token`, with which kubelets join.
                  type: object
                  properties:
                    interval:
                      description: Time between rotations.
                      default: 90d
                      type: string
                      minLength: 2
                      maxLength: 32
                      pattern: ^([0-9]{1,5}d)?([0-9]{1,6}h)?([0-9]{1,6}m)?([0-9]{1,9}s)?$
                clusterIdentity:
                  description: Rotates `cluster.id` and `cluster.secret`. Not with KubeSpan.
                  type: object
                  properties:
                    interval:
                      description: Time between rotations.
                      default: 90d
                      type: string
                      minLength: 2
                      maxLength: 32
                      pattern: ^([0-9]{1,5}d)?([0-9]{1,6}h)?([0-9]{1,6}m)?([0-9]{1,9}s)?$
                certificateAuthorities:
                  description: Rotates CAs. The credentials hand-off still waits for a person.
                  type: object
                  properties:
                    targets:
                      description: The CAs to watch. They rotate together when one is due.
                      default:
                        - talos
                        - kubernetes
                      minItems: 1
                      maxItems: 4
                      type: array
                      items:
                        type: string
                        enum:
                          - talos
                          - kubernetes
                          - etcd
                          - kubernetes-aggregator
                    maxAge:
                      description: A CA is due at this age.
                      type: string
                      minLength: 2
                      maxLength: 32
                      pattern: ^([0-9]{1,5}d)?([0-9]{1,6}h)?([0-9]{1,6}m)?([0-9]{1,9}s)?$
                    renewBefore:
                      description: A CA is due this long before it expires.
                      default: 90d
                      type: string
                      minLength: 2
                      maxLength: 32
                      pattern: ^([0-9]{1,5}d)?([0-9]{1,6}h)?([0-9]{1,6}m)?([0-9]{1,9}s)?$
                restartWorkloads:
                  description: Passed to CA and service-account rotations, whose default is Needed.
                  type: string
                  enum:
                    - Never
                    - Rolling
                    - System
                    - Wait
                    - Needed
                reboots:
                  description: Passed to CA rotations.
                  type: string
                  enum:
                    - Always
                    - Needed
                drainTimeoutSeconds:
                  description: Passed to rotations of CAs and join secrets.
                  type: integer
                  minimum: 1
                  maximum: 86400
                windows:
                  description: "When rotations may start. A rotation continues after its window closes. Default: any time."
                  maxItems: 16
                  type: array
                  items:
                    type: object
                    required:
                      - schedule
                      - duration
                    properties:
                      schedule:
                        description: When the window opens, as a five-field cron expression.
                        type: string
                        maxLength: 128
                      duration:
                        description: How long it stays open.
                        type: string
                        minLength: 2
                        maxLength: 32
                        pattern: ^([0-9]{1,5}d)?([0-9]{1,6}h)?([0-9]{1,6}m)?([0-9]{1,9}s)?$
                timeZone:
                  description: IANA time zone of the windows.
                  default: UTC
                  type: string
                  maxLength: 64
                suspend:
                  description: Starts and approves nothing. Running operations continue.
                  default: false
                  type: boolean
                historyLimit:
                  description: Completed operations to keep per cluster and kind.
                  default: 3
                  type: integer
                  minimum: 1
                  maximum: 100
                rollout:
                  description: Order and pace across clusters. Nothing starts while one of them is blocked.
                  default:
                    soak: 1h
                    maxParallel: 1
                    progressDeadline: 1h
                  type: object
                  properties:
                    canary:
                      description: The cluster that rotates first.
                      type: string
                      maxLength: 63
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                    soak:
                      description: How long the canary must be Ready, with no failing workload, before the others start.
                      default: 1h
                      type: string
                      minLength: 2
                      maxLength: 32
                      pattern: ^([0-9]{1,5}d)?([0-9]{1,6}h)?([0-9]{1,6}m)?([0-9]{1,9}s)?$
                    maxParallel:
                      description: Most clusters that rotate at once.
                      default: 1
                      type: integer
                      minimum: 1
                      maximum: 500
                    progressDeadline:
                      description: An operation without progress for this long counts as blocked.
                      default: 1h
                      type: string
                      minLength: 2
                      maxLength: 32
                      pattern: ^([0-9]{1,5}d)?([0-9]{1,6}h)?([0-9]{1,6}m)?([0-9]{1,9}s)?$
                export:
                  description: Writes the encrypted bundle to the Secret `CLUSTER-export` after each rotation, and in the controller's own cluster to a ControllerRevision.
                  type: object
                  required:
                    - recipients
                  properties:
                    recipients:
                      description: age public keys.
                      minItems: 1
                      maxItems: 16
                      type: array
                      items:
                        type: string
                        maxLength: 2048
                        pattern: ^age1[a-z0-9]+$
              x-kubernetes-validations:
                - rule: has(self.certificateAuthorities) || has(self.etcdEncryption) || has(self.serviceAccount) || has(self.talosToken) || has(self.bootstrapToken) || has(self.clusterIdentity)
                  message: set etcdEncryption, serviceAccount, certificateAuthorities, talosToken, bootstrapToken or clusterIdentity
                - rule: has(self.clusters.names) || has(self.clusters.selector)
                  message: set names or selector
                  fieldPath: .clusters
            status:
              description: What the policy has done and will do next.
              type: object
              required:
                - observedGeneration
                - clusters
                - conditions
              properties:
                observedGeneration:
                  description: The generation that this status describes.
                  type: integer
                lastRun:
                  description: The latest completed rotation, on any cluster, of a kind that this policy schedules.
                  type: string
                  format: date-time
                nextRun:
                  description: The earliest `nextRun` of any cluster. Absent while the policy is suspended or invalid.
                  type: string
                  format: date-time
                clusters:
                  description: The selected clusters, by name.
                  type: array
                  items:
                    type: object
                    required:
                      - name
                      - state
                      - reason
                      - message
                      - adoptedAt
                      - revision
                      - runs
                      - lastRuns
                    properties:
                      name:
                        description: Name of the TalosCluster.
                        type: string
                      state:
                        description: Summary for this cluster.
                        type: string
                        enum:
                          - UpToDate
                          - Waiting
                          - Rotating
                          - Blocked
                      reason:
                        description: Why, as a code.
                        type: string
                      message:
                        description: Why, in words.
                        type: string
                      adoptedAt:
                        description: When the policy first selected it. The first interval counts from here, unless the history has a rotation.
                        type: string
                        format: date-time
                      revision:
                        description: Revision of the encryption key. The adopted key is 0.
                        type: integer
                      settings:
                        description: Digest of the encryption settings in effect.
                        type: string
                      checkValue:
                        description: The key check value, if the current key is derived.
                        type: string
                      replacedBy:
                        description: The manual operation that replaced the supplied or derived key.
                        type: string
                      runs:
                        description: How many operations the policy has started.
                        type: integer
                      current:
                        description: The run in progress.
                        type: object
                        required:
                          - kind
                          - operation
                          - startedAt
                          - state
                        properties:
                          kind:
                            description: What is rotated.
                            type: string
                            enum:
                              - certificateAuthorities
                              - etcdEncryption
                              - serviceAccount
                              - talosToken
                              - bootstrapToken
                              - clusterIdentity
                          operation:
                            description: Name of the TalosOperation.
                            type: string
                          startedAt:
                            description: When it started.
                            type: string
                            format: date-time
                          revision:
                            description: The revision of the encryption key that it rolls out.
                            type: integer
                          settings:
                            description: Digest of the encryption settings that it rolls out.
                            type: string
                          checkValue:
                            description: The key check value, if its key is derived.
                            type: string
                          state:
                            description: "`Committed` is past the point of no return."
                            type: string
                            enum:
                              - Claimed
                              - Created
                              - Committed
                          approveAt:
                            description: When timed approval is due.
                            type: string
                            format: date-time
                      lastRuns:
                        description: The last completed rotation of each kind, including manual ones.
                        type: array
                        items:
                          type: object
                          required:
                            - kind
                            - operation
                            - startedAt
                            - completedAt
                          properties:
                            kind:
                              description: What is rotated.
                              type: string
                              enum:
                                - certificateAuthorities
                                - etcdEncryption
                                - serviceAccount
                                - talosToken
                                - bootstrapToken
                                - clusterIdentity
                            operation:
                              description: Name of the TalosOperation.
                              type: string
                            startedAt:
                              description: When it started.
                              type: string
                              format: date-time
                            completedAt:
                              description: When it completed.
                              type: string
                              format: date-time
                      nextRun:
                        description: When the next rotation is due and a window is open.
                        type: string
                        format: date-time
                      abortedAt:
                        description: When the last run was deleted before it completed.
                        type: string
                        format: date-time
                      abortedRevision:
                        description: The revision of that run.
                        type: integer
                      nodes:
                        description: Deployment of the encryption key.
                        type: array
                        items:
                          type: object
                          required:
                            - name
                            - state
                            - revision
                          properties:
                            name:
                              description: Name of the control plane.
                              type: string
                            state:
                              description: Deploy state of the current step.
                              type: string
                              enum:
                                - Pending
                                - Deploying
                                - Success
                                - Failed
                            revision:
                              description: The newest revision that its API server has loaded.
                              type: integer
                      migration:
                        description: The rewrite of stored objects.
                        type: object
                        required:
                          - state
                          - revision
                          - resources
                        properties:
                          state:
                            description: State of the rewrite.
                            type: string
                            enum:
                              - Pending
                              - Running
                              - Success
                              - Failed
                          revision:
                            description: The revision that objects move to.
                            type: integer
                          resources:
                            description: The encrypted resources.
                            type: array
                            items:
                              type: string
                          completedAt:
                            description: When it completed.
                            type: string
                            format: date-time
                      pair:
                        description: "With deterministic keys: this side of the pair."
                        type: object
                        required:
                          - role
                          - revision
                        properties:
                          role:
                            description: The detected role.
                            type: string
                            enum:
                              - Active
                              - Standby
                              - Unknown
                          revision:
                            description: The pending revision, or else the active one.
                            type: integer
                          phase:
                            description: How far that revision is on this side.
                            type: string
                            enum:
                              - Preparing
                              - Prepared
                              - WaitingApproval
                              - Activating
                              - Active
                              - Failed
                          checkValue:
                            description: The key check value that this side derived for it.
                            type: string
                          standby:
                            description: "On the Active, until approval: what the Standby reports."
                            type: string
                            enum:
                              - Prepared
                              - NotPrepared
                              - Mismatch
                              - Unknown
                          standbyRevision:
                            description: "On the Active, between revisions: the last one that the Standby reports as completed."
                            type: integer
                          replacesLeakedKey:
                            description: The current key has leaked, and the next revision removes it.
                            type: boolean
                conditions:
                  description: "`Ready`, `UpToDate` and `BundleBackupStale`."
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - type
                  items:
                    type: object
                    required:
                      - type
                      - status
                      - reason
                      - message
                      - lastTransitionTime
                    properties:
                      type:
                        type: string
                      status:
                        type: string
                        enum:
                          - "True"
                          - "False"
                          - Unknown
                      reason:
                        type: string
                      message:
                        type: string
                      lastTransitionTime:
                        type: string
                        format: date-time
