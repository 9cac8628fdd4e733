# Generated from api/v1alpha1 by "npm run generate". Do not edit.
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: talosoperations.ichor.maesh.dev
spec:
  group: ichor.maesh.dev
  scope: Namespaced
  names:
    kind: TalosOperation
    listKind: TalosOperationList
    plural: talosoperations
    singular: talosoperation
    shortNames:
      - top
    categories:
      - ichor
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - name: Cluster
          type: string
          jsonPath: .spec.clusterRef.name
        - name: Type
          type: string
          jsonPath: .spec.type
        - name: Phase
          type: string
          jsonPath: .status.phase
        - name: Stage
          type: string
          jsonPath: .status.stage
        - name: Reason
          type: string
          jsonPath: .status.conditions[?(@.type=="Complete")].reason
        - name: Failing
          type: string
          jsonPath: .status.caRotation.workloads[?(@.isFailing==true)].owner
        - name: Message
          type: string
          jsonPath: .status.message
          priority: 1
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
      selectableFields:
        - jsonPath: .spec.clusterRef.name
      schema:
        openAPIV3Schema:
          type: object
          description: One rotation or repair of one cluster. It runs once, like a Job.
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
              description: The desired state of the TalosOperation.
              type: object
              required:
                - clusterRef
                - type
              properties:
                clusterRef:
                  description: A TalosCluster in the same namespace.
                  type: object
                  required:
                    - name
                  properties:
                    name:
                      description: Name of the TalosCluster.
                      type: string
                      maxLength: 63
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                type:
                  description: What to do. Each type has two equivalent spellings.
                  type: string
                  enum:
                    - ca-rotation
                    - CARotation
                    - key-rotation
                    - KeyRotation
                    - rotation
                    - Rotation
                    - repair
                    - Repair
                caRotation:
                  description: Options of a CA rotation.
                  type: object
                  properties:
                    targets:
                      description: The CAs to replace. Absent or empty means `talos` and `kubernetes`.
                      maxItems: 4
                      type: array
                      x-kubernetes-list-type: set
                      items:
                        type: string
                        enum:
                          - talos
                          - kubernetes
                          - etcd
                          - kubernetes-aggregator
                keyRotation:
                  description: Options of a key rotation. A change to the new key takes effect only until the end of Accepting.
                  type: object
                  properties:
                    targets:
                      description: The keys to replace. Absent or empty means `etcd-encryption`.
                      maxItems: 2
                      type: array
                      items:
                        type: string
                        enum:
                          - etcd-encryption
                          - service-account
                    provider:
                      description: Defaults to the current provider.
                      type: string
                      enum:
                        - secretbox
                        - aescbc
                        - aesgcm
                        - kms
                    kms:
                      description: The KMS v2 plugin. Required with the provider `kms`.
                      type: object
                      required:
                        - name
                        - endpoint
                      properties:
                        name:
                          description: The name of the provider, under which objects are stored.
                          type: string
                          maxLength: 63
                          pattern: ^[A-Za-z0-9][-A-Za-z0-9_.]*$
                        endpoint:
                          description: The plugin's socket on each control plane.
                          type: string
                          maxLength: 256
                          pattern: ^unix:\/\/\/[!-~]+$
                        timeoutSeconds:
                          description: How long an API server waits for the plugin.
                          type: integer
                          minimum: 1
                          maximum: 300
                    resources:
                      description: Resources to encrypt in addition to those that are encrypted now.
                      maxItems: 64
                      type: array
                      items:
                        type: string
                        maxLength: 317
                        pattern: ^(\*\.\*?|(\*\.)?[a-z0-9][-a-z0-9]*(\.[a-z0-9][-a-z0-9]*)*)$
                    keyName:
                      description: Final name of the new key. Defaults to the name of the key that it replaces.
                      type: string
                      maxLength: 63
                      pattern: ^[A-Za-z0-9][-A-Za-z0-9_.]*$
                    retainKeys:
                      description: How many previous keys stay on the nodes as read keys. Defaults to 0.
                      type: integer
                      minimum: 0
                      maximum: 32
                    keepRetiredKeys:
                      description: How many retired keys the store keeps for restoring backups. Older ones are pruned once they have been exported. Defaults to all.
                      type: integer
                      minimum: 1
                      maximum: 32
                    keyFrom:
                      description: The stored document that supplies the new key. Defaults to a random key. `secrets.yaml` supplies the current key, as `ichor config apply` does after a restore.
                      type: object
                      required:
                        - document
                      properties:
                        document:
                          description: Name of the document.
                          type: string
                          maxLength: 128
                    awaitApproval:
                      description: While true, the rotation waits at the end of Accepting.
                      type: boolean
                    rewrite:
                      description: How stored objects are rewritten, and at most how many per second.
                      type: object
                      properties:
                        backend:
                          description: Whether Ichor (`Direct`, the default) or Kubernetes rewrites the objects.
                          type: string
                          enum:
                            - Direct
                            - StorageVersionMigration
                        perSecond:
                          description: The most objects to rewrite per second.
                          type: integer
                          minimum: 0
                          exclusiveMinimum: true
                    tokenOverlapSeconds:
                      description: The least time to publish the new service-account key before it signs, and to accept the old one afterwards.
                      type: integer
                      minimum: 0
                      maximum: 31536000
                    oldTokens:
                      description: "`Invalidate` drops the old service-account key even if its tokens may be in use. Defaults to `Wait`."
                      type: string
                      enum:
                        - Wait
                        - Invalidate
                    retiredNodes:
                      description: The same as `spec.retiredNodes`, by name.
                      maxItems: 16
                      type: array
                      items:
                        type: string
                        maxLength: 253
                    purgeHistory:
                      description: After the last rewrite, compact and defragment etcd, and verify that no old key opens anything in a new snapshot.
                      type: boolean
                rotation:
                  description: Settings for the type `rotation`, which replaces CAs, keys and join secrets together.
                  type: object
                  properties:
                    targets:
                      description: The secrets to replace. Absent or empty means all nine. With `to`, those that do not differ are skipped.
                      maxItems: 9
                      type: array
                      items:
                        type: string
                        enum:
                          - talos
                          - kubernetes
                          - etcd
                          - kubernetes-aggregator
                          - etcd-encryption
                          - service-account
                          - talos-token
                          - bootstrap-token
                          - cluster-identity
                    compromised:
                      description: The old secrets have leaked. Ichor aborts or finishes a running operation first, invalidates old tokens, treats the restart policy `System` as `Rolling`, purges the history of etcd, keeps no old bundle, and changes only the nodes that it started with.
                      type: boolean
                    nodes:
                      description: With `compromised`, the nodes that may receive the new secrets. Defaults to the nodes at the start. Add one that joins later. Ichor removes one that you exclude or retire.
                      maxItems: 5000
                      type: array
                      items:
                        type: object
                        required:
                          - name
                        properties:
                          name:
                            description: The name of its Node.
                            type: string
                            maxLength: 253
                          address:
                            description: If set, the node must also have this address.
                            type: string
                            maxLength: 253
                    meshInterruptions:
                      description: With KubeSpan, how many trials of the new cluster identity you accept. Each stops the traffic between nodes for up to 3.5 minutes. Raise it to retry a trial that was rolled back.
                      type: integer
                      minimum: 0
                      maximum: 1000
                    to:
                      description: A bundle that supplies the new secrets. Ichor copies it when the operation starts, and never writes to it. Setting it requires get on secrets in this namespace.
                      type: object
                      properties:
                        secretRef:
                          description: The Secret in this namespace that holds the bundle, unencrypted.
                          type: object
                          required:
                            - name
                          properties:
                            name:
                              description: Name of the Secret.
                              type: string
                              maxLength: 253
                              pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            key:
                              description: Defaults to `secrets.yaml`, `bundle`, or the only key of the Secret.
                              type: string
                              maxLength: 253
                              pattern: ^[-._a-zA-Z0-9]+$
                        fingerprint:
                          description: The fingerprint that the plan showed. A Secret with other contents is refused. Without `secretRef`, it names the copy that `ichor cluster rotate --to` stored.
                          type: string
                          maxLength: 64
                          pattern: ^[0-9a-f]{64}$
                        name:
                          description: The file that the bundle was read from, for messages.
                          type: string
                          maxLength: 512
                          pattern: ^\P{C}*$
                        path:
                          description: The full path of that file, for suggested commands. The controller never reads it.
                          type: string
                          maxLength: 4096
                          pattern: ^\P{C}*$
                repair:
                  description: Settings for the type `repair`, which restores the secrets of the bundle on the nodes.
                  type: object
                  properties:
                    skipReboots:
                      description: Name the control planes that need a reboot in the last message, and leave it to you.
                      type: boolean
                    nodes:
                      description: Nodes that may receive the current secrets although the last `compromised` rotation did not confirm them, or their own may be newer.
                      maxItems: 5000
                      type: array
                      items:
                        type: object
                        required:
                          - name
                        properties:
                          name:
                            description: The name of its Node.
                            type: string
                            maxLength: 253
                          address:
                            description: If set, the node must also have this address.
                            type: string
                            maxLength: 253
                paused:
                  description: Stops the rotation after the current step. Ichor uncordons a node that it is draining, and finishes a reboot that has begun.
                  default: false
                  type: boolean
                restartWorkloads:
                  description: "Which workloads are restarted for a new Kubernetes CA or service-account key: Needed (those that may use the API; the default), System (only kube-proxy, CNI, DNS and CSR approvers), Rolling (all; the default after a leak, where System also means this), Never, or Wait until their owners have restarted them."
                  type: string
                  enum:
                    - Never
                    - Rolling
                    - System
                    - Wait
                    - Needed
                skipWorkloads:
                  description: Workloads that Ichor does not restart or wait for, as namespace/Kind/name or namespace/name. A reboot erases their emptyDirs without asking. A name that matches nothing is refused at the start, but is not checked if you add it later with kubectl.
                  maxItems: 500
                  type: array
                  items:
                    type: string
                    minLength: 1
                    maxLength: 400
                rootCaBundle:
                  description: Publish (the default) keeps both Kubernetes CAs in every kube-root-ca.crt during the rotation. Skip leaves the ConfigMaps alone.
                  type: string
                  enum:
                    - Publish
                    - Skip
                drain:
                  description: Whether a control plane is cordoned and drained before its reboot. Auto (the default) skips a single-node cluster. With Never, a reboot erases emptyDirs without asking.
                  type: string
                  enum:
                    - Auto
                    - Always
                    - Never
                previousBundle:
                  description: Whether the replaced bundle is kept, encrypted, in a Secret of its own.
                  default: Archive
                  type: string
                  enum:
                    - Archive
                    - Remove
                unreachableEndpoints:
                  description: By default, a port that Ichor cannot reach is verified from what its node reports. `Hold` waits for a direct check. `Report` also finishes if the node reports nothing.
                  type: string
                  enum:
                    - Hold
                    - Report
                workerBatchSize:
                  description: Workers to update at once after the canary. Defaults to a tenth of them, and at least 5.
                  type: integer
                  minimum: 1
                  maximum: 500
                evacuationHook:
                  description: Absolute path of a program that moves storage off a control plane before its reboot. The controller runs only programs that its administrator allowed.
                  type: string
                  maxLength: 4096
                  pattern: ^\/\P{C}*$
                drainTimeoutSeconds:
                  description: "How long a drain may go without progress before Ichor uncordons the node. Default: 300. A pod that is stopping gets its grace period, for up to an hour or this time, whichever is longer."
                  type: integer
                  minimum: 1
                  maximum: 86400
                reboots:
                  description: "`Needed` (the default) spares a control plane its reboots for a new etcd CA if Talos, from 1.15, is verified to have restarted etcd itself. `Always` reboots every control plane."
                  type: string
                  enum:
                    - Always
                    - Needed
                rebootMode:
                  description: "`PowerCycle` reboots through the firmware, for machines that hang after kexec. `Default` lets Talos use kexec."
                  type: string
                  enum:
                    - Default
                    - PowerCycle
                ignoreStorage:
                  description: Ceph health checks and Longhorn volumes that reboots do not wait for, each as namespace/name, or `all`.
                  maxItems: 500
                  type: array
                  items:
                    type: string
                    minLength: 1
                    maxLength: 400
                excludeNodes:
                  description: Workers that the operation does not wait for, and Nodes without a machine of their own. A worker that misses a rotation of the Talos CA must be reset at its console.
                  maxItems: 500
                  type: array
                  items:
                    type: string
                    minLength: 1
                    maxLength: 253
                retiredNodes:
                  description: Permanently lost control planes to remove from etcd and Kubernetes. If two remain, each reboot interrupts the Kubernetes API.
                  maxItems: 16
                  type: array
                  items:
                    type: object
                    required:
                      - name
                    properties:
                      name:
                        description: The name of its Node.
                        type: string
                        minLength: 1
                        maxLength: 253
                      memberID:
                        description: Its etcd member. Needed only to retire a second machine of the same name.
                        type: string
                        maxLength: 16
                      replace:
                        description: Waits for a new control plane before continuing.
                        type: boolean
                waitForClientsSeconds:
                  description: "Waits until no client has used an old credential for this long: before Issuing for certificates, and before Dropping for all credentials. Absent or 0 does not wait."
                  type: integer
                  minimum: 0
                  maximum: 31536000
                waivedClients:
                  description: "Clients not to wait for: names from `status.clients`, with or without the `@address` at the end."
                  maxItems: 200
                  type: array
                  items:
                    type: string
                    minLength: 1
                    maxLength: 512
                keepTrusted:
                  description: CAs and service-account keys that a rotation after a leak may leave trusted, by the 16 digits that `ichor cluster access` shows.
                  maxItems: 64
                  type: array
                  items:
                    type: string
                    pattern: ^[0-9a-f]{16}$
              x-kubernetes-validations:
                - rule: "has(self.clusterRef) ? has(oldSelf.clusterRef) && self.clusterRef == oldSelf.clusterRef : !(has(oldSelf.clusterRef))"
                  message: is immutable
                  fieldPath: .clusterRef
                - rule: "has(self.type) ? has(oldSelf.type) && self.type == oldSelf.type : !(has(oldSelf.type))"
                  message: is immutable
                  fieldPath: .type
                - rule: "has(self.caRotation) && has(self.caRotation.targets) ? has(oldSelf.caRotation) && has(oldSelf.caRotation.targets) && self.caRotation.targets == oldSelf.caRotation.targets : !(has(oldSelf.caRotation) && has(oldSelf.caRotation.targets))"
                  message: is immutable
                  fieldPath: .caRotation.targets
                - rule: "has(self.keyRotation) && has(self.keyRotation.targets) ? has(oldSelf.keyRotation) && has(oldSelf.keyRotation.targets) && self.keyRotation.targets == oldSelf.keyRotation.targets : !(has(oldSelf.keyRotation) && has(oldSelf.keyRotation.targets))"
                  message: is immutable
                  fieldPath: .keyRotation.targets
                - rule: "has(self.rotation) && has(self.rotation.targets) ? has(oldSelf.rotation) && has(oldSelf.rotation.targets) && self.rotation.targets == oldSelf.rotation.targets : !(has(oldSelf.rotation) && has(oldSelf.rotation.targets))"
                  message: is immutable
                  fieldPath: .rotation.targets
                - rule: "has(self.rotation) && has(self.rotation.compromised) ? has(oldSelf.rotation) && has(oldSelf.rotation.compromised) && self.rotation.compromised == oldSelf.rotation.compromised : !(has(oldSelf.rotation) && has(oldSelf.rotation.compromised))"
                  message: is immutable
                  fieldPath: .rotation.compromised
                - rule: "has(self.rotation) && has(self.rotation.to) ? has(oldSelf.rotation) && has(oldSelf.rotation.to) && self.rotation.to == oldSelf.rotation.to : !(has(oldSelf.rotation) && has(oldSelf.rotation.to))"
                  message: is immutable
                  fieldPath: .rotation.to
                - rule: "!has(self.caRotation) || self.type in ['CARotation', 'ca-rotation']"
                  message: applies only to the type ca-rotation
                  fieldPath: .caRotation
                - rule: "!has(self.keyRotation) || self.type in ['KeyRotation', 'key-rotation'] || (self.type in ['Rotation', 'rotation'] && !has(self.keyRotation.targets))"
                  message: applies only to the type key-rotation, and without targets to the type rotation
                  fieldPath: .keyRotation
                - rule: "!has(self.rotation) || self.type in ['Rotation', 'rotation']"
                  message: applies only to the type rotation
                  fieldPath: .rotation
                - rule: "!has(self.rotation) || !has(self.rotation.to) || has(self.rotation.to.secretRef) || has(self.rotation.to.fingerprint)"
                  message: needs secretRef
                  fieldPath: .rotation.to
                - rule: "!has(self.repair) || self.type in ['Repair', 'repair']"
                  message: applies only to the type repair
                  fieldPath: .repair
            status:
              description: What the controller last observed.
              type: object
              required:
                - observedGeneration
                - phase
                - stage
                - reason
                - message
                - conditions
                - caRotation
                - history
              properties:
                observedGeneration:
                  description: The generation that this status describes.
                  type: integer
                  minimum: 0
                phase:
                  description: Summary. `Paused` means paused by you or blocked; the reason says which.
                  type: string
                  enum:
                    - Pending
                    - InProgress
                    - Paused
                    - Completed
                stage:
                  description: The stage that the cluster is being brought to.
                  type: string
                  enum:
                    - Pending
                    - Accepting
                    - AwaitingCredentials
                    - Issuing
                    - Rewriting
                    - Dropping
                    - Finalizing
                    - Done
                reason:
                  description: Reason code for the current step or wait.
                  type: string
                message:
                  description: What the operation is doing or waiting for.
                  type: string
                subject:
                  description: What the message is about, such as a `node`. Read this instead of parsing the message.
                  type: object
                  properties:
                    node:
                      type: string
                    component:
                      type: string
                      enum:
                        - kube-apiserver
                    error:
                      type: string
                    admittedBehind:
                      type: string
                remedies:
                  description: The ways out while the operation needs you, best first. Each has a `description`. One with `args` names an ichor command, `field` is the field that the command sets, and `patch` is a JSON merge patch that does the same.
                  type: array
                  items:
                    type: object
                    required:
                      - action
                      - description
                    properties:
                      action:
                        type: string
                        enum:
                          - wait
                          - run
                          - rerun
                          - fix
                          - power-on
                          - reboot
                          - uncordon
                          - remove
                          - replace
                          - add-control-plane
                          - copy-secrets
                          - lend-token
                      description:
                        type: string
                      node:
                        type: string
                      controlPlane:
                        type: string
                      args:
                        type: array
                        items:
                          type: string
                      field:
                        type: string
                      patch:
                        type: string
                      intent:
                        type: object
                        required:
                          - kind
                        properties:
                          kind:
                            type: string
                            enum:
                              - abort
                              - repair
                              - exclude
                              - rejoin
                          operation:
                            type: string
                          approveNodes:
                            type: array
                            items:
                              type: string
                          excludeNodes:
                            type: array
                            items:
                              type: string
                          trustRetiredCa:
                            type: boolean
                conditions:
                  description: "`Complete` is true once the rotation is verified. Until then either `Stalled` is true, while the operation is refused or blocked, or `Reconciling` is. `DeletionHeld` is true if a delete came too late to abort it. `CredentialsUnsaved` is true while the hand-off of the controller's own cluster accepts no acknowledgement, because nobody has fetched the new credentials or an export. The others track single steps."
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
                caRotation:
                  description: Progress of the CAs, and the reboots, workloads and nodes of every type of operation.
                  type: object
                  required:
                    - targets
                    - certificates
                    - applied
                    - inFlight
                    - etcdRestarted
                  properties:
                    targets:
                      description: The CAs being replaced, fixed when the rotation starts.
                      type: array
                      items:
                        type: string
                        enum:
                          - talos
                          - kubernetes
                          - etcd
                          - kubernetes-aggregator
                    certificates:
                      description: Old and new SHA-256 fingerprint of each CA.
                      type: array
                      items:
                        type: object
                        required:
                          - name
                          - old
                          - new
                        properties:
                          name:
                            type: string
                            enum:
                              - talos
                              - kubernetes
                              - etcd
                              - kubernetes-aggregator
                          old:
                            type: string
                            pattern: ^[0-9a-f]{64}$
                          new:
                            type: string
                            pattern: ^[0-9a-f]{64}$
                    stageStartedAt:
                      description: When the current stage started.
                      type: string
                      format: date-time
                    applied:
                      description: The state of each node just before its config was last applied.
                      type: array
                      items:
                        type: object
                        required:
                          - machine
                          - stage
                          - bootID
                          - appliedAt
                        properties:
                          machine:
                            type: string
                          stage:
                            type: string
                            enum:
                              - Pending
                              - Accepting
                              - AwaitingCredentials
                              - Issuing
                              - Rewriting
                              - Dropping
                              - Finalizing
                              - Done
                          bootID:
                            type: string
                          apiServerInstance:
                            type: string
                          apiServerPod:
                            type: string
                          kubeletStartedAt:
                            type: string
                            format: date-time
                          kubeletRestarted:
                            type: boolean
                          leftBehind:
                            type: boolean
                          configDigest:
                            type: string
                          rebooted:
                            type: boolean
                          spared:
                            type: boolean
                          appliedAt:
                            type: string
                            format: date-time
                    inFlight:
                      description: Calls to nodes whose outcome is not known yet.
                      type: array
                      items:
                        type: object
                        required:
                          - machine
                          - call
                          - bootID
                          - deadline
                        properties:
                          machine:
                            type: string
                          call:
                            type: string
                            enum:
                              - apply
                              - reboot
                          bootID:
                            type: string
                          deadline:
                            type: string
                            format: date-time
                          via:
                            type: string
                    etcdRestarted:
                      description: Control planes that were rebooted in this stage, or verified to need no reboot.
                      type: array
                      items:
                        type: string
                    etcdRestartedAt:
                      description: When the latest reboot was requested.
                      type: string
                      format: date-time
                    etcdRebooting:
                      description: The control plane that is rebooting. Written before the reboot call.
                      type: string
                    etcdRebootBootID:
                      description: That node's boot ID before the reboot.
                      type: string
                    etcdRebootSince:
                      description: When that reboot was first requested.
                      type: string
                      format: date-time
                    etcdRebootEndedAt:
                      description: When the latest rebooted control plane was healthy again.
                      type: string
                      format: date-time
                    etcdDraining:
                      description: The control plane that is being drained.
                      type: string
                    drainStartedAt:
                      description: When the drain started.
                      type: string
                      format: date-time
                    drainCutoff:
                      description: The drain evicts every pod that was created before this time, by the cluster's clock.
                      type: string
                      format: date-time
                    drainTriedAt:
                      description: When evictions were last requested.
                      type: string
                      format: date-time
                    etcdForfeited:
                      description: The control plane that was asked to give up etcd leadership.
                      type: string
                    virtualIpMove:
                      description: The control plane that was asked to give up the virtual IP.
                      type: object
                      required:
                        - machine
                        - requestedAt
                      properties:
                        machine:
                          type: string
                        requestedAt:
                          type: string
                          format: date-time
                        addresses:
                          type: array
                          items:
                            type: string
                    virtualIpMovedAt:
                      description: When Ichor last moved the virtual IP.
                      type: string
                      format: date-time
                    waits:
                      description: What Ichor has waited for since its last progress, and when each cause blocks.
                      type: array
                      items:
                        type: object
                        required:
                          - cause
                          - until
                        properties:
                          cause:
                            type: string
                          until:
                            type: string
                            format: date-time
                    evacuation:
                      description: The current call to the evacuation hook and its last answer.
                      type: object
                      required:
                        - machine
                        - call
                        - since
                      properties:
                        machine:
                          type: string
                        call:
                          type: string
                          enum:
                            - evacuate
                            - readmit
                        since:
                          type: string
                          format: date-time
                        answer:
                          type: object
                          required:
                            - outcome
                            - found
                            - at
                          properties:
                            outcome:
                              type: string
                              enum:
                                - Done
                                - NotYet
                                - Refused
                            found:
                              type: string
                            at:
                              type: string
                              format: date-time
                    certainReboots:
                      description: The control planes whose reboots were certain at the start, if Talos restarts etcd on any. A reboot of another one waits while it would erase data.
                      type: array
                      items:
                        type: string
                    guestStopSeconds:
                      description: How much longer the current reboot may take, because Talos first stops the node's virtual machines and containers.
                      type: integer
                      minimum: 0
                      exclusiveMinimum: true
                    nextReboot:
                      description: The latest node whose storage and workloads were checked before its reboot.
                      type: object
                      required:
                        - machine
                        - bootID
                        - since
                      properties:
                        machine:
                          type: string
                        bootID:
                          type: string
                        since:
                          type: string
                          format: date-time
                        reports:
                          type: array
                          items:
                            type: string
                    storageFaults:
                      description: The faults that Ceph and Longhorn have had since before the first reboot.
                      type: array
                      items:
                        type: object
                        required:
                          - name
                          - count
                        properties:
                          name:
                            type: string
                          count:
                            type: integer
                            minimum: 0
                            exclusiveMinimum: true
                    takenDown:
                      description: The workloads that the current drain has moved, and waits for.
                      type: array
                      items:
                        type: object
                        required:
                          - owner
                          - at
                        properties:
                          owner:
                            type: string
                          at:
                            type: string
                            format: date-time
                    drainProgressAt:
                      description: When a pod last left the drained node, or a moved workload came back. The timeout counts from then.
                      type: string
                      format: date-time
                    drainBatch:
                      description: How many single replicas the next batch of a drain moves.
                      type: integer
                      minimum: 0
                      exclusiveMinimum: true
                    drainPodsLeft:
                      description: How many pods were on the drained node at its last progress or eviction.
                      type: integer
                      minimum: 0
                    tiedWorkloads:
                      description: The workloads whose only pod found no other node. Later drains evict them last.
                      type: array
                      items:
                        type: string
                    downForReboot:
                      description: The workloads whose evicted pods wait for the cordoned node.
                      type: array
                      items:
                        type: string
                    drainEvicted:
                      description: The workloads of which the current drain has evicted a pod.
                      type: array
                      items:
                        type: string
                    drainAttempts:
                      description: How often each node was cordoned for its next reboot. After ten times, or two that were not free, only a resume or a change to the spec allows another.
                      type: array
                      items:
                        type: object
                        required:
                          - machine
                          - count
                          - generation
                        properties:
                          machine:
                            type: string
                          count:
                            type: integer
                            minimum: 0
                            exclusiveMinimum: true
                          free:
                            description: How many of those drains only moved pods to other nodes, or never got their cordon.
                            type: integer
                            minimum: 0
                            exclusiveMinimum: true
                          generation:
                            type: integer
                          resumedAt:
                            type: string
                    drainStall:
                      description: The latest drain that ended without a reboot, and why.
                      type: object
                      required:
                        - machine
                        - message
                        - causes
                        - generation
                      properties:
                        machine:
                          type: string
                        message:
                          type: string
                        causes:
                          type: array
                          items:
                            type: string
                        generation:
                          type: integer
                        isRepeated:
                          type: boolean
                        releasedAt:
                          type: string
                          format: date-time
                    readyBefore:
                      description: How ready the workloads of the latest rebooted node were before its reboot. The next reboot waits for that.
                      type: array
                      items:
                        type: object
                        required:
                          - owner
                          - ready
                        properties:
                          owner:
                            type: string
                          ready:
                            type: integer
                            minimum: 0
                            exclusiveMinimum: true
                          unready:
                            type: array
                            items:
                              type: string
                          elsewhere:
                            type: array
                            items:
                              type: string
                          apiVersion:
                            type: string
                          pods:
                            type: integer
                            minimum: 0
                            exclusiveMinimum: true
                    clockJumpMs:
                      description: How far the host's clock jumped forward while Ichor ran. No settle time counts it.
                      type: integer
                      minimum: 0
                      exclusiveMinimum: true
                    leftOutNodes:
                      description: The excluded workers that were behind at the end of the last stage, and those whose Node vanished in a reboot.
                      type: array
                      items:
                        type: string
                    retiredNodes:
                      description: The control planes that the operation has removed.
                      type: array
                      items:
                        type: object
                        required:
                          - name
                          - remaining
                          - retiredAt
                        properties:
                          name:
                            type: string
                          memberID:
                            type: string
                          remaining:
                            type: integer
                            minimum: 0
                          retiredAt:
                            type: string
                            format: date-time
                          replacedAt:
                            type: string
                            format: date-time
                    rootCaBundle:
                      description: Whether both Kubernetes CAs are published in kube-root-ca.crt.
                      type: object
                      required:
                        - state
                        - changedAt
                      properties:
                        state:
                          type: string
                          enum:
                            - Publishing
                            - Published
                            - Removing
                            - Removed
                        changedAt:
                          type: string
                          format: date-time
                        interruptedAt:
                          type: string
                          format: date-time
                        projectingSince:
                          type: string
                          format: date-time
                    rootCaWithdrawal:
                      description: After a leak, since when new pods no longer get the old Kubernetes CA.
                      type: object
                      properties:
                        startedAt:
                          type: string
                          format: date-time
                        goneAt:
                          type: string
                          format: date-time
                        version:
                          type: string
                        finalAt:
                          type: string
                          format: date-time
                        isRestartDue:
                          type: boolean
                    staleWorkloads:
                      description: Workloads that may not have loaded the new Kubernetes CA, as namespace/Kind/name. ichor cluster status prints the step that restarts each. Issuing waits for those in awaited.
                      type: object
                      required:
                        - total
                        - owners
                      properties:
                        total:
                          type: integer
                          minimum: 0
                        owners:
                          maxItems: 200
                          type: array
                          items:
                            type: string
                        details:
                          maxItems: 200
                          type: array
                          items:
                            type: object
                            required:
                              - owner
                              - reason
                            properties:
                              owner:
                                type: string
                              reason:
                                type: string
                              procedure:
                                type: string
                              dataPods:
                                type: array
                                items:
                                  type: object
                                  required:
                                    - name
                                    - volumes
                                    - address
                                  properties:
                                    name:
                                      type: string
                                    volumes:
                                      type: array
                                      items:
                                        type: string
                                    address:
                                      type: string
                                    containers:
                                      type: array
                                      items:
                                        type: string
                        awaited:
                          maxItems: 200
                          type: array
                          items:
                            type: string
                        released:
                          maxItems: 200
                          type: array
                          items:
                            type: string
                    stoppedWorkload:
                      description: The workload that was taken down last. No other goes down until it is back.
                      type: object
                      required:
                        - owner
                        - at
                      properties:
                        owner:
                          type: string
                        at:
                          type: string
                          format: date-time
                    stalePodCutoff:
                      description: The creation time of the newest pod that lacked the new Kubernetes CA.
                      type: object
                      required:
                        - listedAt
                        - createdAt
                      properties:
                        listedAt:
                          type: string
                          format: date-time
                        createdAt:
                          type: string
                          format: date-time
                    workloads:
                      description: The workloads that the operation stopped or left running. Once it is complete, each gets an outcome, which is updated until it is Working.
                      maxItems: 1000
                      type: array
                      items:
                        type: object
                        required:
                          - owner
                          - action
                        properties:
                          owner:
                            type: string
                          action:
                            type: string
                            enum:
                              - Restarted
                              - Drained
                              - Left
                          leftBecause:
                            type: string
                          procedure:
                            type: string
                          dataPods:
                            type: array
                            items:
                              type: object
                              required:
                                - name
                                - volumes
                                - address
                              properties:
                                name:
                                  type: string
                                volumes:
                                  type: array
                                  items:
                                    type: string
                                address:
                                  type: string
                                containers:
                                  type: array
                                  items:
                                    type: string
                          readyBefore:
                            type: integer
                            minimum: 0
                          apiVersion:
                            type: string
                          outcome:
                            type: string
                            enum:
                              - Down
                              - CutOff
                              - Unknown
                              - Working
                          reason:
                            type: string
                          isFailing:
                            type: boolean
                          isPending:
                            type: boolean
                          isUnverified:
                            type: boolean
                          recheckAt:
                            type: string
                            format: date-time
                          isUnready:
                            type: boolean
                          hasOldCa:
                            type: boolean
                          wasSkipped:
                            type: boolean
                          silentPods:
                            type: array
                            items:
                              type: string
                          silentPrograms:
                            type: array
                            items:
                              type: object
                              properties:
                                pod:
                                  type: string
                                agent:
                                  type: string
                                watches:
                                  type: boolean
                                resource:
                                  type: string
                                limitSeconds:
                                  type: integer
                                  minimum: 0
                                isCutOff:
                                  type: boolean
                    workloadCheck:
                      description: When the API servers changed, and how far the workloads have been judged.
                      type: object
                      properties:
                        issuingAt:
                          type: string
                          format: date-time
                        droppingAt:
                          type: string
                          format: date-time
                        judged:
                          type: string
                          enum:
                            - Pods
                            - Logs
                    apidRestarts:
                      description: The restarts of apid that end connections opened under the old Talos CA.
                      type: array
                      items:
                        type: object
                        required:
                          - machine
                          - state
                          - requestedAt
                          - attempts
                        properties:
                          machine:
                            type: string
                          state:
                            type: string
                            enum:
                              - Requested
                              - Restarted
                              - Failed
                          startedAt:
                            type: string
                            format: date-time
                          requestedAt:
                            type: string
                            format: date-time
                          attempts:
                            type: integer
                            minimum: 0
                            exclusiveMinimum: true
                          message:
                            type: string
                    approvedNodes:
                      description: The nodes at the start of a `compromised` rotation whose spec lists none.
                      type: array
                      items:
                        type: object
                        required:
                          - name
                        properties:
                          name:
                            type: string
                            maxLength: 253
                          address:
                            type: string
                            maxLength: 253
                    apiServerInstances:
                      description: By control plane, the kube-apiserver container that ran before this stage's config was applied.
                      type: object
                      additionalProperties:
                        type: string
                    appliedAt:
                      description: When a config was last applied in this stage.
                      type: string
                      format: date-time
                keyRotation:
                  description: Progress of a key rotation.
                  type: object
                  required:
                    - targets
                    - applied
                    - inFlight
                    - history
                  properties:
                    targets:
                      type: array
                      items:
                        type: string
                        enum:
                          - etcd-encryption
                          - service-account
                    stageStartedAt:
                      type: string
                      format: date-time
                    applied:
                      type: array
                      items:
                        type: object
                        required:
                          - machine
                          - stage
                          - bootID
                          - appliedAt
                        properties:
                          machine:
                            type: string
                          stage:
                            type: string
                            enum:
                              - Pending
                              - Accepting
                              - AwaitingCredentials
                              - Issuing
                              - Rewriting
                              - Dropping
                              - Finalizing
                              - Done
                          bootID:
                            type: string
                          apiServerInstance:
                            type: string
                          apiServerPod:
                            type: string
                          kubeletStartedAt:
                            type: string
                            format: date-time
                          kubeletRestarted:
                            type: boolean
                          leftBehind:
                            type: boolean
                          configDigest:
                            type: string
                          rebooted:
                            type: boolean
                          spared:
                            type: boolean
                          appliedAt:
                            type: string
                            format: date-time
                    inFlight:
                      type: array
                      items:
                        type: object
                        required:
                          - machine
                          - call
                          - bootID
                          - deadline
                        properties:
                          machine:
                            type: string
                          call:
                            type: string
                            enum:
                              - apply
                              - reboot
                          bootID:
                            type: string
                          deadline:
                            type: string
                            format: date-time
                          via:
                            type: string
                    step:
                      description: The config that is being rolled out.
                      type: string
                      enum:
                        - Add
                        - Promote
                        - Remove
                        - PromoteFinalName
                        - RemoveTemporaryName
                    convergedAt:
                      type: string
                      format: date-time
                    activeKey:
                      description: The key that encrypted the data before this rotation; the new key once it is complete.
                      type: object
                      required:
                        - provider
                        - name
                        - fingerprint
                      properties:
                        provider:
                          type: string
                        name:
                          type: string
                        fingerprint:
                          type: string
                          pattern: ^[0-9a-f]{64}$
                    targetKey:
                      description: The key that is being rolled out.
                      type: object
                      required:
                        - provider
                        - name
                        - fingerprint
                      properties:
                        provider:
                          type: string
                        name:
                          type: string
                        fingerprint:
                          type: string
                          pattern: ^[0-9a-f]{64}$
                    serviceAccount:
                      type: object
                      required:
                        - old
                        - new
                      properties:
                        old:
                          type: string
                          pattern: ^[0-9a-f]{64}$
                        new:
                          type: string
                          pattern: ^[0-9a-f]{64}$
                    resources:
                      type: array
                      items:
                        type: string
                    needsPatch:
                      type: boolean
                    members:
                      type: array
                      items:
                        type: object
                        required:
                          - name
                          - memberID
                          - talos
                          - kubernetes
                        properties:
                          name:
                            type: string
                          memberID:
                            type: string
                          talos:
                            type: string
                          kubernetes:
                            type: string
                    nodes:
                      description: Progress of each control plane in this step.
                      type: array
                      items:
                        type: object
                        required:
                          - name
                          - state
                        properties:
                          name:
                            type: string
                          state:
                            type: string
                            enum:
                              - Pending
                              - Deploying
                              - Success
                              - Unknown
                    restart:
                      type: object
                      required:
                        - machine
                        - keys
                        - processStartedAt
                        - kubeletRestarted
                      properties:
                        machine:
                          type: string
                        keys:
                          type: string
                          pattern: ^[0-9a-f]{64}$
                        processStartedAt:
                          type: integer
                        kubeletRestarted:
                          type: boolean
                    rewrite:
                      description: How many objects have been rewritten, and which failed.
                      type: object
                      required:
                        - step
                        - round
                        - total
                        - done
                        - failed
                      properties:
                        step:
                          type: string
                          enum:
                            - Add
                            - Promote
                            - Remove
                            - PromoteFinalName
                            - RemoveTemporaryName
                        round:
                          type: integer
                          minimum: 0
                          exclusiveMinimum: true
                        total:
                          type: integer
                          minimum: 0
                        done:
                          type: integer
                          minimum: 0
                        cursor:
                          type: string
                        failed:
                          type: array
                          items:
                            type: object
                            required:
                              - object
                              - message
                            properties:
                              object:
                                type: string
                              message:
                                type: string
                              kind:
                                type: string
                                enum:
                                  - Unreadable
                                  - Changed
                        finishedAt:
                          type: string
                          format: date-time
                        generation:
                          type: integer
                        remaining:
                          type: string
                    storageCheck:
                      description: The check of etcd and its objects before any node changes.
                      type: object
                      required:
                        - time
                        - generation
                      properties:
                        time:
                          type: string
                          format: date-time
                        generation:
                          type: integer
                        kms:
                          type: object
                          required:
                            - name
                            - objects
                            - keys
                          properties:
                            name:
                              type: string
                            objects:
                              type: integer
                            keys:
                              type: array
                              items:
                                type: object
                                required:
                                  - id
                                  - objects
                                properties:
                                  id:
                                    type: string
                                  objects:
                                    type: integer
                        problem:
                          type: object
                          required:
                            - reason
                            - message
                          properties:
                            reason:
                              type: string
                              enum:
                                - StorageUnsupported
                                - ObjectUnreadable
                                - EtcdSpaceLow
                            message:
                              type: string
                    unreadable:
                      type: object
                      required:
                        - time
                      properties:
                        time:
                          type: string
                          format: date-time
                        message:
                          type: string
                    cleanup:
                      description: A compaction and defragmentation of etcd in progress.
                      type: object
                      required:
                        - startedAt
                        - generation
                        - attempt
                        - defragmented
                      properties:
                        startedAt:
                          type: string
                          format: date-time
                        generation:
                          type: integer
                        attempt:
                          type: integer
                          minimum: 0
                          exclusiveMinimum: true
                        checkedAt:
                          type: string
                          format: date-time
                        noRoute:
                          type: string
                        compactedAt:
                          type: string
                          format: date-time
                        defragmenting:
                          type: string
                        defragmented:
                          type: array
                          items:
                            type: string
                        remaining:
                          type: string
                    purgedAt:
                      description: When a snapshot of every etcd member showed nothing that an old key opens.
                      type: string
                      format: date-time
                    storageVerifiedAt:
                      type: string
                      format: date-time
                    scannedAt:
                      type: string
                      format: date-time
                    kmsKeyID:
                      type: string
                    staleTokens:
                      type: object
                      required:
                        - count
                        - since
                      properties:
                        count:
                          type: integer
                        since:
                          type: string
                          format: date-time
                    kubeletRestarts:
                      type: array
                      items:
                        type: object
                        required:
                          - machine
                          - requestedAt
                        properties:
                          machine:
                            type: string
                          requestedAt:
                            type: string
                            format: date-time
                    verifiedAt:
                      type: string
                      format: date-time
                    saved:
                      type: boolean
                    fixtureWrittenAt:
                      type: string
                      format: date-time
                    signingSince:
                      type: string
                      format: date-time
                    evidence:
                      type: array
                      items:
                        type: object
                        required:
                          - check
                          - time
                          - message
                        properties:
                          check:
                            type: string
                          time:
                            type: string
                            format: date-time
                          message:
                            type: string
                    lastProgressAt:
                      type: string
                      format: date-time
                    failures:
                      type: integer
                      minimum: 0
                    history:
                      description: The last five encryption key changes, newest first.
                      maxItems: 5
                      type: array
                      items:
                        type: object
                        required:
                          - operation
                          - to
                          - state
                          - startedAt
                        properties:
                          operation:
                            type: string
                          from:
                            type: object
                            required:
                              - provider
                              - name
                              - fingerprint
                            properties:
                              provider:
                                type: string
                              name:
                                type: string
                              fingerprint:
                                type: string
                                pattern: ^[0-9a-f]{64}$
                          to:
                            type: object
                            required:
                              - provider
                              - name
                              - fingerprint
                            properties:
                              provider:
                                type: string
                              name:
                                type: string
                              fingerprint:
                                type: string
                                pattern: ^[0-9a-f]{64}$
                          state:
                            type: string
                            enum:
                              - ReadOnlyDeploy
                              - WritePromote
                              - Migrating
                              - Completed
                              - Interrupted
                          startedAt:
                            type: string
                            format: date-time
                          endedAt:
                            type: string
                            format: date-time
                joinRotation:
                  description: Fingerprints of the old and new join secrets.
                  type: object
                  required:
                    - secrets
                  properties:
                    secrets:
                      type: array
                      items:
                        type: object
                        required:
                          - name
                          - old
                          - new
                        properties:
                          name:
                            type: string
                            enum:
                              - talos-token
                              - bootstrap-token
                              - cluster-identity
                          old:
                            type: string
                            pattern: ^[0-9a-f]{64}$
                          new:
                            type: string
                            pattern: ^[0-9a-f]{64}$
                    bootstrapTokenRevokedAt:
                      type: string
                      format: date-time
                    returnedTokens:
                      description: Old tokens that worked again during the rotation, until Ichor revoked them.
                      type: array
                      items:
                        type: string
                        enum:
                          - talos-token
                          - bootstrap-token
                          - cluster-identity
                    staged:
                      type: object
                      required:
                        - machine
                        - bootIDs
                      properties:
                        machine:
                          type: string
                        bootIDs:
                          type: array
                          items:
                            type: string
                    meshTrials:
                      type: integer
                      minimum: 0
                      exclusiveMinimum: true
                    meshTrialStartedAt:
                      type: string
                      format: date-time
                source:
                  description: The fingerprint of the bundle in `spec.rotation.to`, and the secrets that the operation replaces.
                  type: object
                  required:
                    - fingerprint
                    - targets
                  properties:
                    fingerprint:
                      type: string
                      pattern: ^[0-9a-f]{64}$
                    targets:
                      type: array
                      items:
                        type: string
                        enum:
                          - talos
                          - kubernetes
                          - etcd
                          - kubernetes-aggregator
                          - etcd-encryption
                          - service-account
                          - talos-token
                          - bootstrap-token
                          - cluster-identity
                keyLeftTo:
                  description: After a leak on a member of a pair, the RotationPolicy that replaces the encryption key. The operation skips that target.
                  type: string
                repair:
                  description: The secrets that were sent to each node.
                  type: object
                  required:
                    - restored
                  properties:
                    restored:
                      type: array
                      items:
                        type: object
                        required:
                          - machine
                          - bootID
                          - targets
                        properties:
                          machine:
                            type: string
                          bootID:
                            type: string
                          targets:
                            type: array
                            items:
                              type: string
                              enum:
                                - talos
                                - kubernetes
                                - etcd
                                - kubernetes-aggregator
                                - etcd-encryption
                                - service-account
                                - talos-token
                                - bootstrap-token
                                - cluster-identity
                clients:
                  description: The clients that the rotation affects (at most 50), from the audit log and the apid log, and the limits of those logs.
                  type: object
                  required:
                    - total
                    - list
                    - limits
                  properties:
                    covered:
                      type: object
                      required:
                        - from
                        - to
                      properties:
                        from:
                          type: string
                          format: date-time
                        to:
                          type: string
                          format: date-time
                    issuingAt:
                      type: string
                      format: date-time
                    total:
                      type: integer
                      minimum: 0
                    list:
                      type: array
                      items:
                        type: object
                        required:
                          - name
                          - api
                          - credential
                          - state
                          - firstSeen
                          - lastSeen
                        properties:
                          name:
                            type: string
                          api:
                            type: string
                            enum:
                              - kubernetes
                              - talos
                          credential:
                            type: string
                            enum:
                              - certificate
                              - token
                              - pod-token
                              - bootstrap-token
                              - external
                              - rejected
                              - unknown
                          state:
                            type: string
                            enum:
                              - old
                              - unknown
                              - needs-ca
                              - switched
                          firstSeen:
                            type: string
                            format: date-time
                          lastSeen:
                            type: string
                            format: date-time
                          lastOldUse:
                            type: string
                            format: date-time
                    unlistedUseAt:
                      type: string
                      format: date-time
                    limits:
                      type: array
                      items:
                        type: string
                    gaps:
                      type: array
                      items:
                        type: string
                    problem:
                      type: string
                history:
                  description: "Up to 50 changes, oldest first: each stage's first, and the latest."
                  type: array
                  items:
                    type: object
                    required:
                      - time
                      - stage
                      - reason
                      - message
                    properties:
                      time:
                        type: string
                        format: date-time
                      stage:
                        type: string
                        enum:
                          - Pending
                          - Accepting
                          - AwaitingCredentials
                          - Issuing
                          - Rewriting
                          - Dropping
                          - Finalizing
                          - Done
                      reason:
                        type: string
                      message:
                        type: string
                      subject:
                        type: object
                        properties:
                          node:
                            type: string
                          component:
                            type: string
                            enum:
                              - kube-apiserver
                          error:
                            type: string
                          admittedBehind:
                            type: string
                completedAt:
                  description: When the rotation completed.
                  type: string
                  format: date-time
                advice:
                  description: "While the operation needs you: the reason, the message and the remedies as text, with commands that can be pasted. At the hand-off, also what to do before you complete it. After a rotation, the next steps."
                  type: string
              default:
                observedGeneration: 0
                phase: Pending
                stage: Pending
                reason: Starting
                message: waiting for a controller to check and start this operation
                conditions:
                  - type: Complete
                    status: Unknown
                    reason: WaitingForController
                    message: waiting for a controller to check and start this operation
                    lastTransitionTime: "1970-01-01T00:00:00Z"
                caRotation:
                  targets: []
                  certificates: []
                  applied: []
                  inFlight: []
                  etcdRestarted: []
                history: []
                advice: The checks can take a minute or two. If this lasts longer, check that a controller is running and watches this namespace. The operation must be in the namespace of its TalosCluster.
