# Generated from api/v1alpha1 by "npm run generate". Do not edit.
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: talosclusters.ichor.maesh.dev
spec:
  group: ichor.maesh.dev
  scope: Namespaced
  names:
    kind: TalosCluster
    listKind: TalosClusterList
    plural: talosclusters
    singular: taloscluster
    shortNames:
      - tcl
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
          jsonPath: .status.conditions[?(@.type=="Ready")].reason
        - name: Machines
          type: integer
          jsonPath: .status.machines
        - name: Expires
          type: string
          jsonPath: .status.nextExpiry
        - name: Backup-Stale
          type: string
          jsonPath: .status.conditions[?(@.type=="BundleBackupStale")].status
        - name: Operation
          type: string
          jsonPath: .status.activeOperation
        - name: Finding
          type: string
          jsonPath: .status.findings[0].kind
        - name: Next
          type: string
          jsonPath: .status.next.description
          priority: 1
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
      schema:
        openAPIV3Schema:
          type: object
          description: A Talos cluster whose CAs and keys Ichor rotates.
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
              description: The desired state of the TalosCluster.
              type: object
              required:
                - endpoints
                - bundleSecretRef
              properties:
                endpoints:
                  description: Talos API addresses of the control planes, as `host` or `host:port`. Ichor discovers the other nodes.
                  minItems: 1
                  maxItems: 64
                  type: array
                  items:
                    type: string
                    maxLength: 253
                    pattern: ^(([A-Za-z0-9][-A-Za-z0-9.]*|\[[0-9A-Fa-f:.]+\])(:[0-9]{1,5})?|[0-9A-Fa-f]*:[0-9A-Fa-f]*:[0-9A-Fa-f:.]*)$
                kubernetesEndpoint:
                  description: Kubernetes API URL to use instead of the cluster endpoint. It is verified with the cluster's CA.
                  type: string
                  maxLength: 300
                  pattern: ^https:\/\/[-A-Za-z0-9.:[\]]+\/?$
                proxyUrl:
                  description: HTTP, HTTPS or SOCKS5 proxy for every connection to this cluster, such as `socks5://bastion:1080`. It cannot hold a user name or password.
                  type: string
                  maxLength: 300
                  pattern: ^(https?|socks5h?):\/\/([A-Za-z0-9][-A-Za-z0-9._]*|\[[0-9A-Fa-f:.]+\])(:[1-9][0-9]{0,4})?\/?$
                bundleSecretRef:
                  description: A Secret in the same namespace with the key `secrets.yaml`. Ichor updates it and never deletes it.
                  type: object
                  required:
                    - name
                  properties:
                    name:
                      description: Name of the Secret.
                      type: string
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                initialBundleSecretRef:
                  description: A Secret in the same namespace that a GitOps tool may sync. If the cluster has no keys yet, Ichor creates the bundle Secret from it. Ichor never writes to it.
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
                      description: The key that holds the bundle. Defaults to `secrets.yaml`.
                      type: string
                      maxLength: 253
                      pattern: ^[-._a-zA-Z0-9]+$
                historyLimit:
                  description: How many archive Secrets, and how many evidence Secrets, to keep. Older archives are merged into one Secret, so no key is lost. Older evidence is deleted once its operation is. By default all are kept.
                  type: integer
                  minimum: 1
                  maximum: 1000
              x-kubernetes-validations:
                - rule: "has(self.bundleSecretRef) ? has(oldSelf.bundleSecretRef) && self.bundleSecretRef == oldSelf.bundleSecretRef : !(has(oldSelf.bundleSecretRef))"
                  message: is immutable
                  fieldPath: .bundleSecretRef
                - rule: "!has(self.initialBundleSecretRef) || self.initialBundleSecretRef.name != self.bundleSecretRef.name"
                  message: must differ from bundleSecretRef, which Ichor writes to
                  fieldPath: .initialBundleSecretRef
            status:
              description: What the controller last observed.
              type: object
              required:
                - observedGeneration
                - observedAt
                - certificates
                - conditions
              properties:
                observedGeneration:
                  description: The generation that this status describes.
                  type: integer
                observedAt:
                  description: When the controller last read the bundle and the nodes.
                  type: string
                  format: date-time
                staleAt:
                  description: After this time the status is no longer recent, and no condition counts as good.
                  type: string
                  format: date-time
                observedInputs:
                  type: string
                certificates:
                  description: The CAs in the bundle.
                  type: array
                  items:
                    type: object
                    required:
                      - name
                      - fingerprint
                      - notBefore
                      - notAfter
                    properties:
                      name:
                        description: Which CA this is.
                        type: string
                        enum:
                          - talos
                          - kubernetes
                          - etcd
                          - kubernetes-aggregator
                      fingerprint:
                        description: SHA-256 of the certificate.
                        type: string
                      notBefore:
                        description: Start of validity.
                        type: string
                        format: date-time
                      notAfter:
                        description: Expiry.
                        type: string
                        format: date-time
                rotated:
                  description: The secrets whose current value came from a rotation, according to the history.
                  type: array
                  items:
                    type: object
                    required:
                      - name
                      - fingerprint
                      - at
                    properties:
                      name:
                        description: Which secret this is.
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
                      fingerprint:
                        description: SHA-256 of its current value.
                        type: string
                      at:
                        description: When the rotation to that value completed.
                        type: string
                        format: date-time
                nextExpiry:
                  description: The earliest expiry among the CAs.
                  type: string
                  format: date-time
                machines:
                  description: Number of nodes.
                  type: integer
                activeOperation:
                  description: The TalosOperation that is running.
                  type: string
                bundleFingerprint:
                  description: Identifies the CAs and keys in the bundle.
                  type: string
                backupFingerprint:
                  description: The same for the bundle last exported, or first registered.
                  type: string
                secretEncryption:
                  description: How Secrets are encrypted in etcd. A key is identified by its provider, name and SHA-256.
                  type: object
                  required:
                    - history
                  properties:
                    activeKey:
                      description: The key that the control planes encrypt Secrets with. During a rotation, the key from before it.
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
                      description: The key that a rotation is rolling out.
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
                    history:
                      description: The last five key changes, newest first. They outlive their operations.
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
                interruptedRotations:
                  description: Rotation records that no operation is working on. Only an operation that resumes one can start.
                  type: array
                  items:
                    type: string
                findings:
                  description: What `ichor cluster status` finds, most serious first, and at most 100 of a kind. Empty for a healthy cluster.
                  type: array
                  items:
                    type: object
                    required:
                      - kind
                      - message
                    properties:
                      kind:
                        description: The kind of problem.
                        type: string
                        enum:
                          - Exposed
                          - StoreOutdated
                          - Blocked
                          - Unfinished
                          - Unexported
                          - Drift
                          - Unconfirmed
                          - RebootRequired
                          - NotReady
                          - WorkloadFailing
                          - Unreadable
                      reason:
                        description: Tells some problems from others of their kind.
                        type: string
                        enum:
                          - QuorumLost
                          - NoControlPlane
                          - NodeUnreachable
                          - NodesUnlisted
                      message:
                        description: What is wrong.
                        type: string
                      nodes:
                        description: The node that it is about. A leak names none.
                        type: array
                        items:
                          type: string
                      detail:
                        description: The error that Ichor got.
                        type: string
                      causedBy:
                        description: The kind of the finding that explains this one.
                        type: string
                        enum:
                          - Exposed
                          - StoreOutdated
                          - Blocked
                          - Unfinished
                          - Unexported
                          - Drift
                          - Unconfirmed
                          - RebootRequired
                          - NotReady
                          - WorkloadFailing
                          - Unreadable
                      targets:
                        description: The secrets that it is about.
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
                      operation:
                        description: The TalosOperation that it is about.
                        type: string
                next:
                  description: The next step, while there is a finding.
                  type: object
                  required:
                    - description
                    - commands
                  properties:
                    description:
                      description: What to do.
                      type: string
                    commands:
                      description: Complete ichor and kubectl commands, any one of which does it.
                      type: array
                      items:
                        type: string
                    choices:
                      description: Steps that exclude each other, when only a person can tell which is right. None is the default.
                      type: array
                      items:
                        type: object
                        required:
                          - label
                          - description
                          - commands
                        properties:
                          label:
                            description: The situation in which this choice is right.
                            type: string
                          description:
                            description: What to do then.
                            type: string
                          commands:
                            description: Commands, any one of which does it.
                            type: array
                            items:
                              type: string
                conditions:
                  description: "`Ready`, `Healthy`, `Drifted`, `CertificatesExpiring`, `BundleBackupStale`, `BundleSecretStale`, `WorkloadsFailing`, `EtcdDataEncryptionUpToDate` and `SecretsExposed`."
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
