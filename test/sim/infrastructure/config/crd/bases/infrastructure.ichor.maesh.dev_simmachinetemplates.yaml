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
        description: SimMachineTemplate is the template that MachineDeployments and
          control planes make SimMachines from.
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
            description: spec is what SimMachines are made from.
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
                      disk:
                        description: 'disk is what is on the disk. Unset: Image.'
                        enum:
                        - Image
                        - Blank
                        type: string
                      faults:
                        description: faults are what is wrong with the machine. They
                          may be changed at any time, and hold until they are.
                        minProperties: 1
                        properties:
                          blackHole:
                            description: blackHole has the Talos API accept connections
                              and never answer.
                            type: boolean
                          bootFails:
                            description: bootFails is the end of the reference of
                              an image that does not boot, for example :v1.14.1.
                            maxLength: 512
                            minLength: 1
                            type: string
                          clockSkewSeconds:
                            description: clockSkewSeconds are added to the node's
                              time.
                            format: int32
                            type: integer
                          delayMilliseconds:
                            description: delayMilliseconds come before each call of
                              the Talos API.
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
                            description: hostname is what the node calls itself, whatever
                              its config says.
                            maxLength: 253
                            minLength: 1
                            type: string
                          installExitCode:
                            description: installExitCode is what the installer ends
                              with.
                            format: int32
                            maximum: 255
                            minimum: 0
                            type: integer
                          leaveFails:
                            description: leaveFails is the message with which leaving
                              the etcd cluster fails.
                            maxLength: 512
                            minLength: 1
                            type: string
                          neverReady:
                            description: neverReady is the end of the reference of
                              an image on which the node is never ready.
                            maxLength: 512
                            minLength: 1
                            type: string
                          noAddress:
                            description: noAddress keeps the platform from reporting
                              the machine's address, as one does that needs a guest
                              agent for it.
                            type: boolean
                          nodeNotReady:
                            description: nodeNotReady has the kubelet find its Node
                              not ready, as without a network plugin.
                            type: boolean
                          pullFails:
                            description: pullFails is the message with which pulling
                              an image fails.
                            maxLength: 512
                            minLength: 1
                            type: string
                          serviceWaits:
                            description: serviceWaits is the extension whose service
                              waits for ever for what the machine does not have, for
                              example qemu-guest-agent.
                            maxLength: 63
                            minLength: 1
                            type: string
                          timeUnsynced:
                            description: timeUnsynced keeps the node from knowing
                              the time.
                            type: boolean
                          unreachable:
                            description: unreachable has the Talos API refuse connections
                              and cut those that exist.
                            type: boolean
                          virtualAddress:
                            description: |-
                              virtualAddress is reported beside the machine's own, first: one that several machines may have, and at which any of them answers,
                              or none.
                            maxLength: 253
                            minLength: 1
                            type: string
                          wrongCA:
                            description: wrongCA has the node show a certificate of
                              an authority that nobody knows.
                            type: boolean
                        type: object
                      firstBoot:
                        description: 'firstBoot is how the machine gets its config.
                          Unset: UserData.'
                        enum:
                        - UserData
                        - Maintenance
                        type: string
                      image:
                        description: |-
                          image is the Talos that the machine starts with, as an installer image: its tag is the version, v1.12.0 to v1.14.x, and
                          a schematic's ID in it has that schematic's extensions. Unset: ghcr.io/siderolabs/installer:v1.14.1.
                        maxLength: 512
                        minLength: 1
                        type: string
                      platform:
                        description: 'platform is what Talos takes the machine for.
                          Unset: Cloud.'
                        enum:
                        - Cloud
                        - Metal
                        type: string
                      power:
                        description: |-
                          power is whether the machine gets power. It may be changed at any time: Off cuts it, On boots the machine again from its
                          disk. Unset: On when the machine is made, and left alone after that, so that a machine which was shut down stays off.
                        enum:
                        - "On"
                        - "Off"
                        type: string
                      providerID:
                        description: providerID is sim:///NAMESPACE/NAME/ID, set by
                          the provider. Each machine has another, also one of the
                          same name.
                        maxLength: 512
                        minLength: 1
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
