---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.21.0
  name: volumes.longhorn.io
spec:
  group: longhorn.io
  names:
    kind: Volume
    listKind: VolumeList
    plural: volumes
    shortNames:
    - lhv
    singular: volume
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.dataEngine
      name: Data Engine
      type: string
    - jsonPath: .status.state
      name: State
      type: string
    - jsonPath: .status.robustness
      name: Robustness
      type: string
    - jsonPath: .status.currentNodeID
      name: Node
      type: string
    name: v1beta2
    schema:
      openAPIV3Schema:
        description: Volume is a block device with replicas on several nodes.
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
            description: VolumeSpec is the desired state of a volume.
            properties:
              Standby:
                description: Standby marks a disaster recovery volume, which keeps
                  restoring the latest backup.
                type: boolean
              accessMode:
                enum:
                - rwo
                - rwop
                - rwx
                type: string
              dataEngine:
                description: DataEngine is the version of Longhorn's data path that
                  a volume uses.
                enum:
                - v1
                - v2
                type: string
              dataLayout:
                description: DataLayout describes how a volume's data is distributed
                  over the nodes (Longhorn 1.12.1, experimental).
                properties:
                  type:
                    enum:
                    - replicated
                    - sharded
                    type: string
                type: object
              dataLocality:
                enum:
                - disabled
                - best-effort
                - strict-local
                type: string
              diskSelector:
                items:
                  type: string
                type: array
              migratable:
                type: boolean
              migrationNodeID:
                type: string
              nodeID:
                description: NodeID is the node to attach the volume to. The attachment
                  controller writes it.
                type: string
              nodeSelector:
                items:
                  type: string
                type: array
              numberOfReplicas:
                type: integer
              offlineRebuilding:
                enum:
                - ignored
                - enabled
                - disabled
                type: string
              size:
                description: Size in bytes.
                format: int64
                type: string
              staleReplicaTimeout:
                description: StaleReplicaTimeout in minutes.
                type: integer
            type: object
          status:
            description: VolumeStatus is the observed state of a volume.
            properties:
              actualSize:
                description: ActualSize is how many bytes of the volume are in use.
                format: int64
                type: integer
              cloneStatus:
                description: CloneStatus is the state of the copy into a cloned volume.
                properties:
                  state:
                    type: string
                type: object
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
              currentMigrationNodeID:
                type: string
              currentNodeID:
                type: string
              expansionRequired:
                type: boolean
              kubernetesStatus:
                description: KubernetesStatus holds a volume's PersistentVolume, claim
                  and workloads.
                properties:
                  namespace:
                    type: string
                  pvcName:
                    type: string
                type: object
              lastDegradedAt:
                type: string
              ownerID:
                type: string
              restoreRequired:
                type: boolean
              robustness:
                description: Robustness is the health of a volume.
                type: string
              shareEndpoint:
                type: string
              shareState:
                type: string
              state:
                description: VolumeState is the state of a volume.
                type: string
            type: object
        type: object
    served: true
    storage: true
    subresources:
      status: {}
