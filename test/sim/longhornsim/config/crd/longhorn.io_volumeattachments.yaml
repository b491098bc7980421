---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.21.0
  name: volumeattachments.longhorn.io
spec:
  group: longhorn.io
  names:
    kind: VolumeAttachment
    listKind: VolumeAttachmentList
    plural: volumeattachments
    shortNames:
    - lhva
    singular: volumeattachment
  scope: Namespaced
  versions:
  - name: v1beta2
    schema:
      openAPIV3Schema:
        description: VolumeAttachment holds the attachment requests for the volume
          with the same name.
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
            description: VolumeAttachmentSpec holds the attachment requests.
            properties:
              attachmentTickets:
                additionalProperties:
                  description: AttachmentTicket is a request to attach a volume to
                    a node.
                  properties:
                    generation:
                      format: int64
                      type: integer
                    id:
                      description: ID is also the ticket's key in the map.
                      type: string
                    nodeID:
                      description: NodeID is the node to attach the volume to.
                      type: string
                    type:
                      description: Type is the type of client that requests the attachment.
                      type: string
                  required:
                  - id
                  - nodeID
                  - type
                  type: object
                type: object
              volume:
                type: string
            required:
            - volume
            type: object
          status:
            description: VolumeAttachmentStatus holds the status of each attachment
              request.
            properties:
              attachmentTicketStatuses:
                additionalProperties:
                  description: AttachmentTicketStatus reports whether an attachment
                    request is satisfied.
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
                    generation:
                      format: int64
                      type: integer
                    id:
                      type: string
                    satisfied:
                      type: boolean
                  required:
                  - conditions
                  - id
                  type: object
                type: object
            type: object
        type: object
    served: true
    storage: true
    subresources:
      status: {}
