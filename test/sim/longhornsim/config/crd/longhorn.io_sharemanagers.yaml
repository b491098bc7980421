---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.21.0
  name: sharemanagers.longhorn.io
spec:
  group: longhorn.io
  names:
    kind: ShareManager
    listKind: ShareManagerList
    plural: sharemanagers
    shortNames:
    - lhsm
    singular: sharemanager
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.state
      name: State
      type: string
    - jsonPath: .status.ownerID
      name: Node
      type: string
    name: v1beta2
    schema:
      openAPIV3Schema:
        description: ShareManager serves a volume that many nodes may write.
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
            description: ShareManagerSpec names the image of the NFS server.
            properties:
              image:
                type: string
            type: object
          status:
            description: ShareManagerStatus is the observed state of the NFS server.
            properties:
              endpoint:
                type: string
              ownerID:
                description: OwnerID is the node on which the NFS server runs.
                type: string
              state:
                description: InstanceManagerState is the state of an instance manager.
                type: string
            type: object
        type: object
    served: true
    storage: true
    subresources:
      status: {}
