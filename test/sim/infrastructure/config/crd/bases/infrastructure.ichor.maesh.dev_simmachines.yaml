---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.21.0
  labels:
    cluster.x-k8s.io/v1beta2: v1alpha1
    clusterctl.cluster.x-k8s.io/move: ""
  name: simmachines.infrastructure.ichor.maesh.dev
spec:
  group: infrastructure.ichor.maesh.dev
  names:
    categories:
    - cluster-api
    kind: SimMachine
    listKind: SimMachineList
    plural: simmachines
    singular: simmachine
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: Cluster
      jsonPath: .metadata.labels['cluster\.x-k8s\.io/cluster-name']
      name: Cluster
      type: string
    - description: Address of the machine
      jsonPath: .status.addresses[?(@.type=='InternalIP')].address
      name: Address
      type: string
    - description: Whether the machine runs
      jsonPath: .status.conditions[?(@.type=='Ready')].status
      name: Ready
      type: string
    - description: Why
      jsonPath: .status.conditions[?(@.type=='Ready')].reason
      name: Reason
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
        description: SimMachine is a simulated machine that runs Talos.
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
            description: spec is the desired machine.
            properties:
              addressSource:
                description: 'addressSource is how the provider learns the addresses.
                  Unset: it always knows them.'
                enum:
                - GuestAgent
                - Creation
                type: string
              disk:
                description: 'disk is the initial content of the disk. Default: Image.'
                enum:
                - Image
                - Blank
                type: string
              faults:
                description: faults are the faults to inject into the machine. They
                  can change at any time.
                minProperties: 1
                properties:
                  blackHole:
                    description: blackHole makes the Talos API accept connections
                      and never respond.
                    type: boolean
                  bootFails:
                    description: bootFails is the suffix of an image reference that
                      fails to boot, for example :v1.14.1.
                    maxLength: 512
                    minLength: 1
                    type: string
                  clockSkewSeconds:
                    description: clockSkewSeconds are added to the node's time.
                    format: int32
                    type: integer
                  delayMilliseconds:
                    description: delayMilliseconds delays each call of the Talos API.
                    format: int32
                    maximum: 600000
                    minimum: 0
                    type: integer
                  etcdNeverCatchesUp:
                    description: etcdNeverCatchesUp leaves the node's etcd member
                      a learner.
                    type: boolean
                  etcdNeverStarts:
                    description: etcdNeverStarts leaves the node's etcd member added
                      and not started.
                    type: boolean
                  hostname:
                    description: hostname overrides the hostname in the node's config.
                    maxLength: 253
                    minLength: 1
                    type: string
                  leaveFails:
                    description: leaveFails is the message with which leaving the
                      etcd cluster fails.
                    maxLength: 512
                    minLength: 1
                    type: string
                  neverReady:
                    description: neverReady is the suffix of an image reference with
                      which the node never becomes ready.
                    maxLength: 512
                    minLength: 1
                    type: string
                  noAddress:
                    description: noAddress keeps the platform from reporting the machine's
                      address, like a platform that needs a guest agent.
                    type: boolean
                  nodeNotReady:
                    description: nodeNotReady makes the kubelet report its Node as
                      not ready, as without a network plugin.
                    type: boolean
                  serviceWaits:
                    description: serviceWaits names an extension whose service waits
                      forever for missing hardware, for example qemu-guest-agent.
                    maxLength: 63
                    minLength: 1
                    type: string
                  timeUnsynced:
                    description: timeUnsynced prevents the node's time synchronization.
                    type: boolean
                  unreachable:
                    description: unreachable makes the Talos API refuse new connections
                      and close existing ones.
                    type: boolean
                  virtualAddress:
                    description: |-
                      virtualAddress is reported before the machine's own address. Several machines may share it, and any or none of them
                      may respond at it.
                    maxLength: 253
                    minLength: 1
                    type: string
                  wrongCA:
                    description: wrongCA makes the node present a certificate from
                      an unknown CA.
                    type: boolean
                type: object
              firstBoot:
                description: 'firstBoot is how the machine gets its config. Unset:
                  UserData.'
                enum:
                - UserData
                - Maintenance
                type: string
              hypervisor:
                description: hypervisor is copied to a label of the Machine. It can
                  change at any time, as in a live migration.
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
                description: 'platform is the type of platform that Talos detects.
                  Default: Cloud.'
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
                description: providerID is sim:///NAMESPACE/NAME/ID by default, set
                  by the provider. It is unique even among machines with the same
                  name.
                maxLength: 512
                minLength: 1
                type: string
              providerIDSource:
                description: 'providerIDSource is how the Node gets its provider ID.
                  Unset: from a cloud controller, as soon as it registers.'
                enum:
                - Placeholder
                - Deployment
                type: string
              provisionedWhen:
                description: 'provisionedWhen selects when a SimMachine reports its
                  provider ID and that it is provisioned. Unset: Booted.'
                enum:
                - Booted
                - NodeRegistered
                type: string
            type: object
          status:
            description: status is the observed state.
            minProperties: 1
            properties:
              addresses:
                description: addresses are a Hostname and one InternalIP, at which
                  the Talos API listens on port 50000. The spec can change them.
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
                maxItems: 16
                type: array
                x-kubernetes-list-type: atomic
              conditions:
                description: 'conditions of the SimMachine: Ready, Paused.'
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
                description: failureDomain is copied from the Machine.
                maxLength: 256
                minLength: 1
                type: string
              initialization:
                description: initialization reports the initial provisioning, as the
                  Cluster API contract requires.
                minProperties: 1
                properties:
                  provisioned:
                    description: provisioned is true once the infrastructure exists.
                      It never becomes false again.
                    type: boolean
                type: object
            type: object
        type: object
    served: true
    storage: true
    subresources:
      status: {}
