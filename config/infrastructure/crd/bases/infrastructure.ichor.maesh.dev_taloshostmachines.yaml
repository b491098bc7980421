---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.21.0
  labels:
    cluster.x-k8s.io/v1beta2: v1alpha1
  name: taloshostmachines.infrastructure.ichor.maesh.dev
spec:
  group: infrastructure.ichor.maesh.dev
  names:
    categories:
    - cluster-api
    kind: TalosHostMachine
    listKind: TalosHostMachineList
    plural: taloshostmachines
    singular: taloshostmachine
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: Cluster of the Machine
      jsonPath: .metadata.labels['cluster\.x-k8s\.io/cluster-name']
      name: Cluster
      type: string
    - description: Claimed TalosHost
      jsonPath: .status.hostName
      name: Host
      type: string
    - description: Whether the host is provisioned
      jsonPath: .status.conditions[?(@.type=='Ready')].status
      name: Ready
      type: string
    - description: What is wrong
      jsonPath: .status.conditions[?(@.type=='Ready')].message
      name: Message
      priority: 1
      type: string
    - description: Time since creation
      jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: TalosHostMachine is the infrastructure of a Machine that runs
          on a TalosHost.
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
            description: spec specifies the host.
            properties:
              hostName:
                description: hostName is the name of the only TalosHost to claim.
                maxLength: 63
                minLength: 1
                type: string
              hostSelector:
                description: hostSelector selects TalosHosts by label. An empty selector
                  matches all.
                properties:
                  matchExpressions:
                    description: matchExpressions is a list of label selector requirements.
                      The requirements are ANDed.
                    items:
                      description: |-
                        A label selector requirement is a selector that contains values, a key, and an operator that
                        relates the key and values.
                      properties:
                        key:
                          description: key is the label key that the selector applies
                            to.
                          type: string
                        operator:
                          description: |-
                            operator represents a key's relationship to a set of values.
                            Valid operators are In, NotIn, Exists and DoesNotExist.
                          type: string
                        values:
                          description: |-
                            values is an array of string values. If the operator is In or NotIn,
                            the values array must be non-empty. If the operator is Exists or DoesNotExist,
                            the values array must be empty. This array is replaced during a strategic
                            merge patch.
                          items:
                            type: string
                          type: array
                          x-kubernetes-list-type: atomic
                      required:
                      - key
                      - operator
                      type: object
                    type: array
                    x-kubernetes-list-type: atomic
                  matchLabels:
                    additionalProperties:
                      type: string
                    description: |-
                      matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                      map is equivalent to an element of matchExpressions, whose key field is "key", the
                      operator is "In", and the values array contains only "value". The requirements are ANDed.
                    type: object
                type: object
                x-kubernetes-map-type: atomic
              mode:
                description: |-
                  mode is Provision or Adopt. An adopted host already runs as a node of the cluster, receives no config from this
                  provider, and is retained on release unless its release policy is Reset. Defaults to Provision.
                enum:
                - Provision
                - Adopt
                type: string
              providerID:
                description: 'providerID is set by the provider: ichor://NAMESPACE/HOST,
                  or the ID that the host''s Node already has.'
                maxLength: 512
                minLength: 1
                type: string
            type: object
            x-kubernetes-validations:
            - message: 'hostName and hostSelector are immutable: replace the Machine'
              rule: 'has(oldSelf.hostName) ? has(self.hostName) && self.hostName ==
                oldSelf.hostName : has(self.hostSelector) && self.hostSelector ==
                oldSelf.hostSelector'
            - message: 'mode is immutable: replace the Machine'
              rule: (has(self.mode) && self.mode == 'Adopt') == (has(oldSelf.mode)
                && oldSelf.mode == 'Adopt')
            - message: mode Adopt needs hostName
              rule: '!has(self.mode) || self.mode != ''Adopt'' || has(self.hostName)'
            - message: exactly one of hostName and hostSelector must be set
              rule: has(self.hostName) != has(self.hostSelector)
          status:
            description: status is the observed state.
            minProperties: 1
            properties:
              addresses:
                description: addresses holds the host's address, once the host may
                  have received its config.
                items:
                  description: MachineAddress contains information for the node's
                    address.
                  properties:
                    address:
                      description: address is the machine address.
                      maxLength: 256
                      minLength: 1
                      type: string
                    type:
                      description: type is the machine address type, one of Hostname,
                        ExternalIP, InternalIP, ExternalDNS or InternalDNS.
                      enum:
                      - Hostname
                      - ExternalIP
                      - InternalIP
                      - ExternalDNS
                      - InternalDNS
                      type: string
                  required:
                  - address
                  - type
                  type: object
                maxItems: 256
                type: array
                x-kubernetes-list-type: atomic
              conditions:
                description: 'conditions of the TalosHostMachine: Ready, NodeLinked,
                  Paused.'
                items:
                  description: Condition contains details for one aspect of the current
                    state of this API Resource.
                  properties:
                    lastTransitionTime:
                      description: |-
                        lastTransitionTime is the last time the condition transitioned from one status to another.
                        This should be when the underlying condition changed.  If that is not known, then using the time when the API field changed is acceptable.
                      format: date-time
                      type: string
                    message:
                      description: |-
                        message is a human readable message indicating details about the transition.
                        This may be an empty string.
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: |-
                        observedGeneration represents the .metadata.generation that the condition was set based upon.
                        For instance, if .metadata.generation is currently 12, but the .status.conditions[x].observedGeneration is 9, the condition is out of date
                        with respect to the current state of the instance.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: |-
                        reason contains a programmatic identifier indicating the reason for the condition's last transition.
                        Producers of specific condition types may define expected values and meanings for this field,
                        and whether the values are considered a guaranteed API.
                        The value should be a CamelCase string.
                        This field may not be empty.
                      maxLength: 1024
                      minLength: 1
                      pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      type: string
                    status:
                      description: status of the condition, one of True, False, Unknown.
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      description: type of condition in CamelCase or in foo.example.com/CamelCase.
                      maxLength: 316
                      pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                maxItems: 32
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              failureDomain:
                description: failureDomain is that of the host.
                maxLength: 256
                minLength: 1
                type: string
              hostName:
                description: hostName is the name of the claimed TalosHost.
                maxLength: 63
                minLength: 1
                type: string
              initialization:
                description: initialization reports the first provisioning, for Cluster
                  API.
                minProperties: 1
                properties:
                  provisioned:
                    description: provisioned is true once the host has responded as
                      a node of the cluster.
                    type: boolean
                type: object
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}
