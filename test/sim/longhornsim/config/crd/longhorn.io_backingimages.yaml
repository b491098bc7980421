---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.21.0
  name: backingimages.longhorn.io
spec:
  group: longhorn.io
  names:
    kind: BackingImage
    listKind: BackingImageList
    plural: backingimages
    shortNames:
    - lhbi
    singular: backingimage
  scope: Namespaced
  versions:
  - name: v1beta2
    schema:
      openAPIV3Schema:
        description: BackingImage is an image from which volumes are made, with its
          copies.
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
            description: BackingImageSpec is what a backing image should be. The disks
              are known by their UUIDs.
            properties:
              dataEngine:
                description: DataEngine carries a volume's data.
                enum:
                - v1
                - v2
                type: string
              diskFileSpecMap:
                additionalProperties:
                  description: BackingImageDiskFileSpec is one file that should be
                    on a disk.
                  properties:
                    dataEngine:
                      description: DataEngine carries a volume's data.
                      enum:
                      - v1
                      - v2
                      type: string
                    evictionRequested:
                      type: boolean
                  type: object
                type: object
              diskSelector:
                items:
                  type: string
                type: array
              minNumberOfCopies:
                minimum: 1
                type: integer
              nodeSelector:
                items:
                  type: string
                type: array
              sourceType:
                type: string
            type: object
          status:
            description: BackingImageStatus is what a backing image is.
            properties:
              diskFileStatusMap:
                additionalProperties:
                  description: BackingImageDiskFileStatus is how one file does.
                  properties:
                    lastStateTransitionTime:
                      type: string
                    progress:
                      type: integer
                    state:
                      type: string
                  type: object
                nullable: true
                type: object
              ownerID:
                type: string
              realSize:
                format: int64
                type: integer
              size:
                format: int64
                type: integer
            type: object
        type: object
    served: true
    storage: true
    subresources:
      status: {}
