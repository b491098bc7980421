---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.21.0
  name: shardgroups.longhorn.io
spec:
  group: longhorn.io
  names:
    kind: ShardGroup
    listKind: ShardGroupList
    plural: shardgroups
    shortNames:
    - lhsg
    singular: shardgroup
  scope: Namespaced
  versions:
  - name: v1beta2
    schema:
      openAPIV3Schema:
        description: ShardGroup is the set of shards of an erasure-coded volume.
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
            description: ShardGroupSpec is the desired state of a volume's shards.
            properties:
              dataChunks:
                type: integer
              parityChunks:
                type: integer
              volumeName:
                type: string
            type: object
          status:
            description: ShardGroupStatus is the observed state of a volume's shards.
            properties:
              state:
                type: string
            type: object
        type: object
    served: true
    storage: true
    subresources:
      status: {}
