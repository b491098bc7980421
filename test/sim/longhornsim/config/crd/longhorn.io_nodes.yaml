---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.21.0
  name: nodes.longhorn.io
spec:
  group: longhorn.io
  names:
    kind: Node
    listKind: NodeList
    plural: nodes
    shortNames:
    - lhn
    singular: node
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.conditions[?(@.type=='Ready')].status
      name: Ready
      type: string
    - jsonPath: .spec.allowScheduling
      name: AllowScheduling
      type: boolean
    - jsonPath: .status.conditions[?(@.type=='Schedulable')].status
      name: Schedulable
      type: string
    name: v1beta2
    schema:
      openAPIV3Schema:
        description: Node is Longhorn's record of the Kubernetes Node with the same
          name.
        properties:
          apiVersion:
            description: |-
              APIVersion defines the versioned schema of this representation of an object.
              Servers should convert recognized schemas to the latest internal value, and
              may reject unrecognized values.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#resources
            type: string
          kind:
            description: |-
              Kind is a string value representing the REST resource this object represents.
              Servers may infer this from the endpoint the client submits requests to.
              Cannot be updated.
              In CamelCase.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#types-kinds
            type: string
          metadata:
            type: object
          spec:
            description: NodeSpec is the desired state of a Longhorn node.
            properties:
              allowScheduling:
                description: AllowScheduling permits new replicas on the node.
                type: boolean
              disks:
                additionalProperties:
                  description: DiskSpec is the desired state of a disk.
                  properties:
                    allowScheduling:
                      type: boolean
                    diskDriver:
                      enum:
                      - ""
                      - auto
                      - aio
                      - nvme
                      type: string
                    diskType:
                      enum:
                      - filesystem
                      - block
                      type: string
                    evictionRequested:
                      type: boolean
                    path:
                      type: string
                    storageReserved:
                      description: StorageReserved in bytes.
                      format: int64
                      type: integer
                    tags:
                      items:
                        type: string
                      type: array
                  type: object
                type: object
              evictionRequested:
                description: EvictionRequested moves the replicas off all of the node's
                  disks.
                type: boolean
              name:
                type: string
            type: object
          status:
            description: NodeStatus is the observed state of a Longhorn node.
            properties:
              conditions:
                items:
                  description: Condition is Longhorn's own condition type, in which
                    times are strings.
                  properties:
                    lastProbeTime:
                      description: LastProbeTime is empty, or a time as RFC 3339.
                      type: string
                    lastTransitionTime:
                      description: LastTransitionTime is a time as RFC 3339.
                      type: string
                    message:
                      description: Message is a human-readable explanation.
                      type: string
                    reason:
                      description: Reason is a one-word cause of the status.
                      type: string
                    status:
                      description: Status is True, False or Unknown.
                      type: string
                    type:
                      description: Type of the condition.
                      type: string
                  required:
                  - lastProbeTime
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                nullable: true
                type: array
              diskStatus:
                additionalProperties:
                  description: DiskStatus is the observed state of a disk.
                  properties:
                    conditions:
                      items:
                        description: Condition is Longhorn's own condition type, in
                          which times are strings.
                        properties:
                          lastProbeTime:
                            description: LastProbeTime is empty, or a time as RFC
                              3339.
                            type: string
                          lastTransitionTime:
                            description: LastTransitionTime is a time as RFC 3339.
                            type: string
                          message:
                            description: Message is a human-readable explanation.
                            type: string
                          reason:
                            description: Reason is a one-word cause of the status.
                            type: string
                          status:
                            description: Status is True, False or Unknown.
                            type: string
                          type:
                            description: Type of the condition.
                            type: string
                        required:
                        - lastProbeTime
                        - lastTransitionTime
                        - message
                        - reason
                        - status
                        - type
                        type: object
                      nullable: true
                      type: array
                    diskType:
                      type: string
                    diskUUID:
                      type: string
                    instanceManagerName:
                      type: string
                    scheduledBackingImage:
                      additionalProperties:
                        format: int64
                        type: integer
                      nullable: true
                      type: object
                    scheduledReplica:
                      additionalProperties:
                        format: int64
                        type: integer
                      description: ScheduledReplica holds the size of each replica
                        on the disk.
                      nullable: true
                      type: object
                    storageAvailable:
                      format: int64
                      type: integer
                    storageMaximum:
                      format: int64
                      type: integer
                    storageScheduled:
                      format: int64
                      type: integer
                  type: object
                nullable: true
                type: object
            type: object
        type: object
    served: true
    storage: true
    subresources:
      status: {}
