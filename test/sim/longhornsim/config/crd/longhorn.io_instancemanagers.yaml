---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.21.0
  name: instancemanagers.longhorn.io
spec:
  group: longhorn.io
  names:
    kind: InstanceManager
    listKind: InstanceManagerList
    plural: instancemanagers
    shortNames:
    - lhim
    singular: instancemanager
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.dataEngine
      name: Data Engine
      type: string
    - jsonPath: .status.currentState
      name: State
      type: string
    - jsonPath: .spec.nodeID
      name: Node
      type: string
    name: v1beta2
    schema:
      openAPIV3Schema:
        description: InstanceManager is the pod in which the engines and replicas
          of a node run.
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
            description: InstanceManagerSpec is the desired state of an instance manager.
            properties:
              dataEngine:
                description: DataEngine is the version of Longhorn's data path that
                  a volume uses.
                enum:
                - v1
                - v2
                type: string
              image:
                type: string
              nodeID:
                type: string
              type:
                enum:
                - aio
                - engine
                - replica
                type: string
            type: object
          status:
            description: InstanceManagerStatus is the observed state of an instance
              manager.
            properties:
              currentState:
                description: InstanceManagerState is the state of an instance manager.
                type: string
              instanceEngines:
                additionalProperties:
                  description: InstanceProcess is a running engine or replica.
                  properties:
                    status:
                      description: InstanceProcessStatus is the observed state of
                        an engine or replica process.
                      properties:
                        state:
                          description: InstanceState is the state of an engine's or
                            a replica's process.
                          enum:
                          - running
                          - stopped
                          - error
                          - starting
                          - stopping
                          - unknown
                          - ""
                          type: string
                      type: object
                  type: object
                nullable: true
                type: object
              instanceReplicas:
                additionalProperties:
                  description: InstanceProcess is a running engine or replica.
                  properties:
                    status:
                      description: InstanceProcessStatus is the observed state of
                        an engine or replica process.
                      properties:
                        state:
                          description: InstanceState is the state of an engine's or
                            a replica's process.
                          enum:
                          - running
                          - stopped
                          - error
                          - starting
                          - stopping
                          - unknown
                          - ""
                          type: string
                      type: object
                  type: object
                nullable: true
                type: object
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
