---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.21.0
  labels:
    cluster.x-k8s.io/v1beta2: v1alpha1
    clusterctl.cluster.x-k8s.io/move: ""
  name: talosconfigs.bootstrap.ichor.maesh.dev
spec:
  group: bootstrap.ichor.maesh.dev
  names:
    categories:
    - cluster-api
    kind: TalosConfig
    listKind: TalosConfigList
    plural: talosconfigs
    singular: talosconfig
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: Cluster
      jsonPath: .metadata.labels['cluster\.x-k8s\.io/cluster-name']
      name: Cluster
      type: string
    - description: Whether the bootstrap data is available
      jsonPath: .status.conditions[?(@.type=='Ready')].status
      name: Ready
      type: string
    - description: Config format of the rendered config
      jsonPath: .status.configContract
      name: Contract
      type: string
    - description: Secret with the machine config
      jsonPath: .status.dataSecretName
      name: Data secret
      type: string
    - description: What is missing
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
        description: TalosConfig is the machine config of one Machine or MachinePool.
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
            description: spec is the desired machine config.
            properties:
              addressClaims:
                description: |-
                  addressClaims request IP addresses from Cluster API IPAM pools, for patches to use as values. Each is released with
                  the Machine. Changing them needs a new Machine, and a MachinePool cannot have any.
                items:
                  description: AddressClaim requests one IP address for a Machine.
                  properties:
                    name:
                      description: |-
                        name identifies the address in the values $(ipam.NAME.address), $(ipam.NAME.prefix) and $(ipam.NAME.gateway). The
                        IPAddressClaim is named MACHINE-NAME.
                      maxLength: 16
                      minLength: 1
                      pattern: ^[a-z][a-z0-9]*$
                      type: string
                    poolRef:
                      description: poolRef is the pool that allocates the address.
                      properties:
                        apiGroup:
                          description: apiGroup of the pool, for example "ipam.cluster.x-k8s.io".
                          maxLength: 253
                          minLength: 1
                          type: string
                        kind:
                          description: kind of the pool, for example "InClusterIPPool".
                          maxLength: 63
                          minLength: 1
                          type: string
                        name:
                          description: name of the pool. A namespaced pool must be
                            in the Machine's namespace.
                          maxLength: 253
                          minLength: 1
                          type: string
                      required:
                      - apiGroup
                      - kind
                      - name
                      type: object
                  required:
                  - name
                  - poolRef
                  type: object
                maxItems: 16
                minItems: 1
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              configContract:
                description: |-
                  configContract is this machine's config format, for example "v1.13": the minor version of the Talos image that it
                  boots. Defaults to the cluster's pinned contract. It never triggers an upgrade. A Machine keeps the contract of its
                  first render; in a MachinePool, a change applies to new instances.
                maxLength: 6
                minLength: 4
                pattern: ^v1\.[0-9]{1,3}$
                type: string
              hostname:
                description: hostname specifies where the machine's hostname comes
                  from.
                minProperties: 1
                properties:
                  source:
                    description: source of the hostname. Automatic, the default, lets
                      Talos choose. A patch that sets a hostname wins.
                    enum:
                    - MachineName
                    - InfrastructureMachineName
                    - Automatic
                    type: string
                required:
                - source
                type: object
              install:
                description: install specifies where and how Talos is installed. Omit
                  it for machines that boot a Talos disk image.
                minProperties: 1
                properties:
                  disk:
                    description: disk is the device path to install to, for example
                      "/dev/nvme0n1".
                    maxLength: 256
                    minLength: 6
                    pattern: ^/dev/[A-Za-z0-9._/:+-]+$
                    type: string
                  diskSelector:
                    description: |-
                      diskSelector is a CEL expression over Talos' disk object that must match one disk, for example
                      `disk.transport == "nvme" && disk.size > 100u * GB`. Contract 1.14 and later.
                    maxLength: 2048
                    minLength: 1
                    type: string
                  extraKernelArgs:
                    description: |-
                      extraKernelArgs are appended to the kernel command line of the installed system. Contracts 1.12 and 1.13 only:
                      from 1.14 on they belong in the Image Factory schematic.
                    items:
                      maxLength: 256
                      minLength: 1
                      type: string
                    maxItems: 64
                    minItems: 1
                    type: array
                    x-kubernetes-list-type: atomic
                  image:
                    description: image overrides the installer image derived from
                      the cluster's Talos version and schematic.
                    maxLength: 512
                    minLength: 1
                    type: string
                  wipe:
                    description: wipe specifies whether the disk is wiped before the
                      installation. Defaults to false.
                    type: boolean
                type: object
                x-kubernetes-validations:
                - message: exactly one of disk and diskSelector must be set
                  rule: has(self.disk) != has(self.diskSelector)
              patchRefs:
                description: |-
                  patchRefs are TalosConfigPatch objects of the same namespace applied, in this order, in the Pool layer after
                  the selected ones. A patch that is both selected and referenced applies once, here.
                items:
                  description: PatchReference names a TalosConfigPatch in the namespace
                    of the object that refers to it.
                  properties:
                    name:
                      description: name of the TalosConfigPatch.
                      maxLength: 253
                      minLength: 1
                      type: string
                  required:
                  - name
                  type: object
                maxItems: 64
                minItems: 1
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              platform:
                description: |-
                  platform selects how the config is validated. Defaults to Metal if install is set or a new machine boots a metal
                  disk image, otherwise Cloud. On a TalosHost, Metal without install sets the installer image, and leaves the disk to
                  a patch that selects the host.
                enum:
                - Metal
                - Cloud
                - Container
                type: string
            type: object
          status:
            description: status is the observed state.
            minProperties: 1
            properties:
              conditions:
                description: 'conditions of the TalosConfig: Ready, DataSecretAvailable,
                  SecretsBundleAvailable, ConfigRendered, Paused.'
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
              configContract:
                description: configContract is the config format pinned at the first
                  render. For a MachinePool it follows spec.configContract.
                maxLength: 6
                minLength: 1
                type: string
              dataSecretName:
                description: dataSecretName is the name of the Secret that holds the
                  machine config under the key "value".
                maxLength: 253
                minLength: 1
                type: string
              initialization:
                description: initialization reports whether the bootstrap data exists,
                  as the Cluster API contract requires.
                minProperties: 1
                properties:
                  dataSecretCreated:
                    description: dataSecretCreated is true when the Secret with the
                      machine config exists.
                    type: boolean
                type: object
              inputs:
                description: inputs are the objects that went into the rendered config.
                items:
                  description: RenderedInput is one object that went into a rendered
                    config.
                  properties:
                    generation:
                      description: generation of the object. Zero for kinds without
                        one, such as Secret.
                      format: int64
                      minimum: 0
                      type: integer
                    kind:
                      description: kind of the object, for example TalosConfigPatch
                        or Secret.
                      maxLength: 63
                      minLength: 1
                      type: string
                    layer:
                      description: 'layer that the object contributed to: Base, System,
                        Cluster, Role, Pool or Machine.'
                      maxLength: 16
                      minLength: 1
                      type: string
                    name:
                      description: name of the object.
                      maxLength: 253
                      minLength: 1
                      type: string
                  required:
                  - kind
                  - layer
                  - name
                  type: object
                maxItems: 512
                type: array
                x-kubernetes-list-type: atomic
              observedGeneration:
                description: observedGeneration is the generation that the status
                  was computed from.
                format: int64
                minimum: 1
                type: integer
              renderedHash:
                description: renderedHash is the SHA-256 of the rendered config, in
                  hex.
                maxLength: 64
                minLength: 64
                type: string
            type: object
        type: object
        x-kubernetes-validations:
        - message: 'spec.addressClaims is immutable: replace the Machine'
          rule: 'has(self.spec) && has(self.spec.addressClaims) ? has(oldSelf.spec)
            && has(oldSelf.spec.addressClaims) && self.spec.addressClaims == oldSelf.spec.addressClaims
            : !has(oldSelf.spec) || !has(oldSelf.spec.addressClaims)'
    served: true
    storage: true
    subresources:
      status: {}
