---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.21.0
  name: engines.longhorn.io
spec:
  group: longhorn.io
  names:
    kind: Engine
    listKind: EngineList
    plural: engines
    shortNames:
    - lhe
    singular: engine
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.currentState
      name: State
      type: string
    - jsonPath: .spec.nodeID
      name: Node
      type: string
    name: v1beta2
    schema:
      openAPIV3Schema:
        description: Engine is the process through which a node reads and writes a
          volume.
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
            description: EngineSpec is the desired state of an engine.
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
              nodeID:
                type: string
              volumeName:
                type: string
              volumeSize:
                format: int64
                type: string
            type: object
          status:
            description: EngineStatus is the observed state of an engine.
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
              purgeStatus:
                additionalProperties:
                  description: PurgeStatus reports whether a replica is merging deleted
                    snapshots.
                  properties:
                    isPurging:
                      type: boolean
                  type: object
                description: PurgeStatus is keyed by the address of the replica.
                nullable: true
                type: object
              rebuildStatus:
                additionalProperties:
                  description: RebuildStatus is the progress of one replica's rebuild.
                  properties:
                    isRebuilding:
                      type: boolean
                    progress:
                      description: Progress in percent.
                      type: integer
                    state:
                      type: string
                  type: object
                description: RebuildStatus holds the progress of each rebuild, by
                  replica address.
                nullable: true
                type: object
              replicaModeMap:
                additionalProperties:
                  description: ReplicaMode is how an engine uses a replica.
                  type: string
                nullable: true
                type: object
            type: object
        type: object
    served: true
    storage: true
    subresources:
      status: {}
