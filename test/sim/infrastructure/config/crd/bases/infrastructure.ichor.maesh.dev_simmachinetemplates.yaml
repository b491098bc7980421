---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.21.0
  labels:
    cluster.x-k8s.io/v1beta2: v1alpha1
    clusterctl.cluster.x-k8s.io/move: ""
  name: simmachinetemplates.infrastructure.ichor.maesh.dev
spec:
  group: infrastructure.ichor.maesh.dev
  names:
    categories:
    - cluster-api
    kind: SimMachineTemplate
    listKind: SimMachineTemplateList
    plural: simmachinetemplates
    singular: simmachinetemplate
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
        description: SimMachineTemplate is the template from which MachineDeployments
          and control planes create SimMachines.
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
            description: spec holds the template for SimMachines.
            properties:
              template:
                description: template of the SimMachine.
                properties:
                  metadata:
                    description: metadata is the labels and annotations of the SimMachine.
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
                    description: spec of the SimMachine.
                    properties:
                      addressSource:
                        description: 'addressSource is how the provider learns the
                          addresses. Unset: it always knows them.'
                        enum:
                        - GuestAgent
                        - Creation
                        type: string
                      disk:
                        description: 'disk is the initial content of the disk. Default:
                          Image.'
                        enum:
                        - Image
                        - Blank
                        type: string
                      faults:
                        description: faults are the faults to inject into the machine.
                          They can change at any time.
                        minProperties: 1
                        properties:
                          blackHole:
                            description: blackHole makes the Talos API accept connections
                              and never respond.
                            type: boolean
                          bootFails:
                            description: bootFails is the suffix of an image reference
                              that fails to boot, for example :v1.14.1.
                            maxLength: 512
                            minLength: 1
                            type: string
                          clockSkewSeconds:
                            description: clockSkewSeconds are added to the node's
                              time.
                            format: int32
                            type: integer
                          delayMilliseconds:
                            description: delayMilliseconds delays each call of the
                              Talos API.
                            format: int32
                            maximum: 600000
                            minimum: 0
                            type: integer
                          etcdNeverCatchesUp:
                            description: etcdNeverCatchesUp leaves the node's etcd
                              member a learner.
                            type: boolean
                          etcdNeverStarts:
                            description: etcdNeverStarts leaves the node's etcd member
                              added and not started.
                            type: boolean
                          hostname:
                            description: hostname overrides the hostname in the node's
                              config.
                            maxLength: 253
                            minLength: 1
                            type: string
                          leaveFails:
                            description: leaveFails is the message with which leaving
                              the etcd cluster fails.
                            maxLength: 512
                            minLength: 1
                            type: string
                          neverReady:
                            description: neverReady is the suffix of an image reference
                              with which the node never becomes ready.
                            maxLength: 512
                            minLength: 1
                            type: string
                          noAddress:
                            description: noAddress keeps the platform from reporting
                              the machine's address, like a platform that needs a
                              guest agent.
                            type: boolean
                          nodeNotReady:
                            description: nodeNotReady makes the kubelet report its
                              Node as not ready, as without a network plugin.
                            type: boolean
                          serviceWaits:
                            description: serviceWaits names an extension whose service
                              waits forever for missing hardware, for example qemu-guest-agent.
                            maxLength: 63
                            minLength: 1
                            type: string
                          timeUnsynced:
                            description: timeUnsynced prevents the node's time synchronization.
                            type: boolean
                          unreachable:
                            description: unreachable makes the Talos API refuse new
                              connections and close existing ones.
                            type: boolean
                          virtualAddress:
                            description: |-
                              virtualAddress is reported before the machine's own address. Several machines may share it, and any or none of them
                              may respond at it.
                            maxLength: 253
                            minLength: 1
                            type: string
                          wrongCA:
                            description: wrongCA makes the node present a certificate
                              from an unknown CA.
                            type: boolean
                        type: object
                      firstBoot:
                        description: 'firstBoot is how the machine gets its config.
                          Unset: UserData.'
                        enum:
                        - UserData
                        - Maintenance
                        type: string
                      hypervisor:
                        description: hypervisor is copied to a label of the Machine.
                          It can change at any time, as in a live migration.
                        maxLength: 63
                        minLength: 1
                        type: string
                      image:
                        description: |-
                          image is the installer image of the machine's initial Talos. Its tag is the version, v1.12.0 to v1.14.x, and a
                          schematic ID in it selects the extensions. Default: ghcr.io/siderolabs/installer:v1.14.1.
                        maxLength: 512
                        minLength: 1
                        type: string
                      maxUserDataBytes:
                        description: |-
                          maxUserDataBytes is the most bootstrap data with which a machine is created. Source: cluster-api-provider-hetzner,
                          createServer, which passes the data to an API that accepts 32 KiB.
                        format: int32
                        minimum: 1
                        type: integer
                      platform:
                        description: 'platform is the type of platform that Talos
                          detects. Default: Cloud.'
                        enum:
                        - Cloud
                        - Metal
                        type: string
                      power:
                        description: |-
                          power is the desired power state, and can change at any time: Off cuts the power, and On boots the machine from its
                          disk. If it is unset, the machine is powered on once, and stays off after a shutdown.
                        enum:
                        - "On"
                        - "Off"
                        type: string
                      providerID:
                        description: providerID is sim:///NAMESPACE/NAME/ID by default,
                          set by the provider. It is unique even among machines with
                          the same name.
                        maxLength: 512
                        minLength: 1
                        type: string
                      providerIDSource:
                        description: 'providerIDSource is how the Node gets its provider
                          ID. Unset: from a cloud controller, as soon as it registers.'
                        enum:
                        - Placeholder
                        - Deployment
                        type: string
                      provisionedWhen:
                        description: 'provisionedWhen selects when a SimMachine reports
                          its provider ID and that it is provisioned. Unset: Booted.'
                        enum:
                        - Booted
                        - NodeRegistered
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
