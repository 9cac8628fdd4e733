# Generated from api/v1alpha1 by "npm run generate". Do not edit.
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: talosmachines.ichor.maesh.dev
spec:
  group: ichor.maesh.dev
  scope: Namespaced
  names:
    kind: TalosMachine
    listKind: TalosMachineList
    plural: talosmachines
    singular: talosmachine
    shortNames:
      - tma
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
        - name: Role
          type: string
          jsonPath: .status.role
        - name: Address
          type: string
          jsonPath: .status.address
        - name: Ready
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].status
        - name: Reason
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].reason
        - name: Talos
          type: string
          jsonPath: .status.talosVersion
          priority: 1
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
      selectableFields:
        - jsonPath: .spec.clusterRef.name
      schema:
        openAPIV3Schema:
          type: object
          description: One node of a TalosCluster. The controller creates and removes these as nodes join and leave.
          required:
            - spec
          properties:
            apiVersion:
              type: string
            kind:
              type: string
            metadata:
              type: object
            spec:
              description: The desired state of the TalosMachine.
              type: object
              required:
                - clusterRef
                - hostname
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
                hostname:
                  description: Name of the Kubernetes Node.
                  type: string
                  minLength: 1
                  maxLength: 253
                address:
                  description: Address to use instead of the Node's InternalIP. The node must still present a certificate of the cluster's CA.
                  type: string
                  maxLength: 253
                  pattern: ^(([A-Za-z0-9][-A-Za-z0-9.]*|\[[0-9A-Fa-f:.]+\])(:[0-9]{1,5})?|[0-9A-Fa-f]*:[0-9A-Fa-f]*:[0-9A-Fa-f:.]*)$
              x-kubernetes-validations:
                - rule: "has(self.clusterRef) ? has(oldSelf.clusterRef) && self.clusterRef == oldSelf.clusterRef : !(has(oldSelf.clusterRef))"
                  message: is immutable
                  fieldPath: .clusterRef
                - rule: "has(self.hostname) ? has(oldSelf.hostname) && self.hostname == oldSelf.hostname : !(has(oldSelf.hostname))"
                  message: is immutable
                  fieldPath: .hostname
            status:
              description: What the controller last observed.
              type: object
              required:
                - observedGeneration
                - nodeName
                - role
                - address
                - conditions
              properties:
                observedGeneration:
                  description: The generation that this status describes.
                  type: integer
                nodeName:
                  description: Name of the Kubernetes Node.
                  type: string
                role:
                  description: Machine type.
                  type: string
                  enum:
                    - controlplane
                    - worker
                address:
                  description: The address that Ichor uses.
                  type: string
                talosVersion:
                  description: The Talos version that the node runs.
                  type: string
                timedOut:
                  description: True if the last call to its Talos API timed out.
                  type: boolean
                conditions:
                  description: "`Ready`, and `Healthy`, which ignores drift and rotations."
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
