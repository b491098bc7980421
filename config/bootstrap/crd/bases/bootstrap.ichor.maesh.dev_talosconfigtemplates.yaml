---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.21.0
  labels:
    cluster.x-k8s.io/v1beta2: v1alpha1
    clusterctl.cluster.x-k8s.io/move: ""
  name: talosconfigtemplates.bootstrap.ichor.maesh.dev
spec:
  group: bootstrap.ichor.maesh.dev
  names:
    categories:
    - cluster-api
    kind: TalosConfigTemplate
    listKind: TalosConfigTemplateList
    plural: talosconfigtemplates
    singular: talosconfigtemplate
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
        description: TalosConfigTemplate is the template from which MachineDeployments,
          MachineSets and ClusterClasses create TalosConfigs.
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
            description: spec is the immutable template.
            properties:
              template:
                description: template of the TalosConfig.
                minProperties: 1
                properties:
                  metadata:
                    description: metadata is the labels and annotations of the TalosConfig.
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
                    description: spec of the TalosConfig.
                    properties:
                      addressClaims:
                        description: |-
                          addressClaims request IP addresses from Cluster API IPAM pools, for patches to use as values. Each is released with
                          the Machine. Changing them needs a new Machine, and a MachinePool cannot have any.
                        items:
                          description: AddressClaim requests one IP address for a
                            Machine.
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
                              description: poolRef is the pool that allocates the
                                address.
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
                                  description: name of the pool. A namespaced pool
                                    must be in the Machine's namespace.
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
                        description: hostname specifies where the machine's hostname
                          comes from.
                        minProperties: 1
                        properties:
                          source:
                            description: source of the hostname. Automatic, the default,
                              lets Talos choose. A patch that sets a hostname wins.
                            enum:
                            - MachineName
                            - InfrastructureMachineName
                            - Automatic
                            type: string
                        required:
                        - source
                        type: object
                      install:
                        description: install specifies where and how Talos is installed.
                          Omit it for machines that boot a Talos disk image.
                        minProperties: 1
                        properties:
                          disk:
                            description: disk is the device path to install to, for
                              example "/dev/nvme0n1".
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
                            description: image overrides the installer image derived
                              from the cluster's Talos version and schematic.
                            maxLength: 512
                            minLength: 1
                            type: string
                          wipe:
                            description: wipe specifies whether the disk is wiped
                              before the installation. Defaults to false.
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
                          description: PatchReference names a TalosConfigPatch in
                            the namespace of the object that refers to it.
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
