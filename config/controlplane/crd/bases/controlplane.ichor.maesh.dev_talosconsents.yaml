---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.21.0
  labels:
    clusterctl.cluster.x-k8s.io/move: ""
  name: talosconsents.controlplane.ichor.maesh.dev
spec:
  group: controlplane.ichor.maesh.dev
  names:
    categories:
    - cluster-api
    kind: TalosConsent
    listKind: TalosConsentList
    plural: talosconsents
    singular: talosconsent
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: Cluster
      jsonPath: .spec.clusterName
      name: Cluster
      type: string
    - description: What is accepted
      jsonPath: .spec.id
      name: ID
      type: string
    - description: Who accepted it
      jsonPath: .spec.acceptedBy
      name: By
      type: string
    - description: Time since creation
      jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: TalosConsent is a one-time yes, which the accept command creates.
          Ichor records it and deletes the object.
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
            description: spec names what is accepted.
            properties:
              acceptedBy:
                description: acceptedBy is the user who created the object. The webhook
                  sets it.
                maxLength: 512
                minLength: 1
                type: string
              clusterName:
                description: clusterName is the name of the Cluster.
                maxLength: 63
                minLength: 1
                type: string
              id:
                description: id is the ID from the message that asks for the consent.
                maxLength: 128
                minLength: 1
                type: string
            required:
            - clusterName
            - id
            type: object
            x-kubernetes-validations:
            - message: 'a consent cannot be changed: delete it, and create another'
              rule: self == oldSelf
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources: {}
