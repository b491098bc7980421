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
                description: Standby's JSON name starts with a capital letter in Longhorn's
                  API too.
                type: boolean
              accessMode:
                enum:
                - rwo
                - rwop
                - rwx
                type: string
              backingImage:
                type: string
              cloneMode:
                enum:
                - ""
                - full-copy
                - linked-clone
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
                  dataChunks:
                    type: integer
                  parityChunks:
                    type: integer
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
              dataSource:
                type: string
              disableFrontend:
                type: boolean
              diskSelector:
                items:
                  type: string
                type: array
              encrypted:
                type: boolean
              engineNodeID:
                description: EngineNodeID was added in Longhorn 1.12.
                type: string
              fromBackup:
                type: string
              frontend:
                enum:
                - blockdev
                - iscsi
                - nvmf
                - ublk
                - ""
                type: string
              image:
                type: string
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
              replicaAutoBalance:
                enum:
                - ignored
                - disabled
                - least-effort
                - best-effort
                type: string
              replicaDiskSoftAntiAffinity:
                enum:
                - ignored
                - enabled
                - disabled
                type: string
              replicaSoftAntiAffinity:
                enum:
                - ignored
                - enabled
                - disabled
                type: string
              replicaZoneSoftAntiAffinity:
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
                description: VolumeCloneStatus is the progress of a clone.
                properties:
                  snapshot:
                    type: string
                  sourceVolume:
                    type: string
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
              currentEngineNodeID:
                description: CurrentEngineNodeID was added in Longhorn 1.12.
                type: string
              currentImage:
                type: string
              currentMigrationNodeID:
                type: string
              currentNodeID:
                type: string
              expansionRequired:
                type: boolean
              frontendDisabled:
                type: boolean
              isStandby:
                type: boolean
              kubernetesStatus:
                description: KubernetesStatus holds a volume's PersistentVolume, claim
                  and workloads.
                properties:
                  lastPVCRefAt:
                    type: string
                  lastPodRefAt:
                    type: string
                  namespace:
                    type: string
                  pvName:
                    type: string
                  pvStatus:
                    type: string
                  pvcName:
                    type: string
                  workloadsStatus:
                    items:
                      description: WorkloadStatus is a pod that uses a volume.
                      properties:
                        podName:
                          type: string
                        podStatus:
                          type: string
                        workloadName:
                          type: string
                        workloadType:
                          type: string
                      type: object
                    type: array
                type: object
              lastDegradedAt:
                type: string
              ownerID:
                type: string
              remountRequestedAt:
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
