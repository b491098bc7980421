---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.21.0
  name: replicas.longhorn.io
spec:
  group: longhorn.io
  names:
    kind: Replica
    listKind: ReplicaList
    plural: replicas
    shortNames:
    - lhr
    singular: replica
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.currentState
      name: State
      type: string
    - jsonPath: .spec.nodeID
      name: Node
      type: string
    - jsonPath: .spec.diskID
      name: Disk
      type: string
    name: v1beta2
    schema:
      openAPIV3Schema:
        description: Replica is a copy of a volume.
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
            description: ReplicaSpec is the desired state of a replica.
            properties:
              active:
                type: boolean
              dataEngine:
                description: DataEngine is the version of Longhorn's data path that
                  a volume uses.
                enum:
                - v1
                - v2
                type: string
              desireState:
                description: InstanceState is the state of an engine's or a replica's
                  process.
                enum:
                - running
                - stopped
                - error
                - starting
                - stopping
                - unknown
                - ""
                type: string
              diskID:
                description: DiskID is the UUID of the disk.
                type: string
              engineName:
                type: string
              evictionRequested:
                type: boolean
              failedAt:
                description: FailedAt is when the replica failed, or empty.
                type: string
              hardNodeAffinity:
                type: string
              healthyAt:
                description: HealthyAt is when the replica became complete. It is
                  empty during a rebuild.
                type: string
              lastFailedAt:
                type: string
              lastHealthyAt:
                type: string
              nodeID:
                type: string
              rebuildRetryCount:
                type: integer
              volumeName:
                type: string
              volumeSize:
                format: int64
                type: string
            type: object
          status:
            description: ReplicaStatus is the observed state of a replica.
            properties:
              currentState:
                description: InstanceState is the state of an engine's or a replica's
                  process.
                enum:
                - running
                - stopped
                - error
                - starting
                - stopping
                - unknown
                - ""
                type: string
              instanceManagerName:
                type: string
              ip:
                type: string
              ownerID:
                type: string
            type: object
        type: object
    served: true
    storage: true
    subresources:
      status: {}
