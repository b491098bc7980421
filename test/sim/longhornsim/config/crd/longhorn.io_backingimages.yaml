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
        description: BackingImage is an image from which volumes are created, with
          its copies.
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
            description: BackingImageSpec is the desired state of a backing image.
              Disks are identified by their UUIDs.
            properties:
              diskFileSpecMap:
                additionalProperties:
                  description: BackingImageDiskFileSpec requests a copy of a backing
                    image on one disk.
                  properties:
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
            type: object
          status:
            description: BackingImageStatus is the observed state of a backing image.
            properties:
              diskFileStatusMap:
                additionalProperties:
                  description: BackingImageDiskFileStatus is the observed state of
                    a backing image's copy on one disk.
                  properties:
                    state:
                      type: string
                  type: object
                nullable: true
                type: object
              realSize:
                format: int64
                type: integer
            type: object
        type: object
    served: true
    storage: true
    subresources:
      status: {}
