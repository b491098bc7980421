---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.21.0
  labels:
    cluster.x-k8s.io/v1beta2: v1alpha1
    clusterctl.cluster.x-k8s.io/move: ""
  name: simclustertemplates.infrastructure.ichor.maesh.dev
spec:
  group: infrastructure.ichor.maesh.dev
  names:
    categories:
    - cluster-api
    kind: SimClusterTemplate
    listKind: SimClusterTemplateList
    plural: simclustertemplates
    singular: simclustertemplate
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: Time since creation
      jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: SimClusterTemplate is the template from which a ClusterClass
          creates SimClusters.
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
            description: spec holds the template for SimClusters.
            properties:
              template:
                description: template of the SimCluster.
                properties:
                  metadata:
                    description: metadata is the labels and annotations of the SimCluster.
                    minProperties: 1
                    properties:
                      annotations:
                        additionalProperties:
                          type: string
                        description: |-
                          annotations is an unstructured key value map stored with a resource that may be
                          set by external tools to store and retrieve arbitrary metadata. They are not
                          queryable and should be preserved when modifying objects.
                          More info: http://kubernetes.io/docs/user-guide/annotations
                        type: object
                      labels:
                        additionalProperties:
                          type: string
                        description: |-
                          labels is a map of string keys and values that can be used to organize and categorize
                          (scope and select) objects. May match selectors of replication controllers
                          and services.
                          More info: http://kubernetes.io/docs/user-guide/labels
                        type: object
                    type: object
                  spec:
                    description: spec of the SimCluster.
                    properties:
                      controlPlaneEndpoint:
                        description: |-
                          controlPlaneEndpoint is the loopback address of the provider's load balancer for the API servers. By default the
                          provider picks an address and uses port 6443. It is immutable once set.
                        minProperties: 1
                        properties:
                          host:
                            description: host is a loopback address, such as 127.1.2.3.
                            maxLength: 512
                            minLength: 1
                            type: string
                          port:
                            description: port of the load balancer and of the API
                              servers behind it.
                            format: int32
                            maximum: 65535
                            minimum: 1
                            type: integer
                        type: object
                        x-kubernetes-validations:
                        - message: the endpoint of a cluster cannot be changed
                          rule: (!has(oldSelf.host) || (has(self.host) && self.host
                            == oldSelf.host)) && (!has(oldSelf.port) || (has(self.port)
                            && self.port == oldSelf.port))
                      failureDomains:
                        description: failureDomains lists the failure domains in which
                          machines can be placed.
                        items:
                          description: |-
                            FailureDomain is the Schema for Cluster API failure domains.
                            It allows controllers to understand how many failure domains a cluster can optionally span across.
                          properties:
                            attributes:
                              additionalProperties:
                                type: string
                              description: attributes is a free form map of attributes
                                an infrastructure provider might use or require.
                              type: object
                            controlPlane:
                              description: controlPlane determines if this failure
                                domain is suitable for use by control plane machines.
                              type: boolean
                            name:
                              description: name is the name of the failure domain.
                              maxLength: 256
                              minLength: 1
                              type: string
                          required:
                          - name
                          type: object
                        maxItems: 100
                        minItems: 1
                        type: array
                        x-kubernetes-list-map-keys:
                        - name
                        x-kubernetes-list-type: map
                      fidelity:
                        description: |-
                          fidelity selects how much of the cluster's machines is real. It defaults to the provider's flag, and is read when
                          the first machine is created.
                        enum:
                        - Full
                        - InMemory
                        - Light
                        type: string
                      hosts:
                        description: |-
                          hosts is the number of physical hosts. A machine waits for a free one and inherits its address and system UUID.
                          Unset: no limit.
                        format: int32
                        minimum: 1
                        type: integer
                        x-kubernetes-validations:
                        - message: hosts is immutable
                          rule: self == oldSelf
                    type: object
                type: object
            required:
            - template
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources: {}
