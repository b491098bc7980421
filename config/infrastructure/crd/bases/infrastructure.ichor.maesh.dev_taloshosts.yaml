---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.21.0
  labels:
    clusterctl.cluster.x-k8s.io/move: ""
    clusterctl.cluster.x-k8s.io/move-hierarchy: ""
  name: taloshosts.infrastructure.ichor.maesh.dev
spec:
  group: infrastructure.ichor.maesh.dev
  names:
    categories:
    - cluster-api
    kind: TalosHost
    listKind: TalosHostList
    plural: taloshosts
    singular: taloshost
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: IP address of the host
      jsonPath: .spec.address
      name: Address
      type: string
    - description: Stage of the life cycle
      jsonPath: .status.phase
      name: Phase
      type: string
    - description: Whether the host is in the state that its phase expects
      jsonPath: .status.conditions[?(@.type=='Ready')].status
      name: Ready
      type: string
    - description: Talos version
      jsonPath: .status.talosVersion
      name: Version
      type: string
    - description: Machine that holds the host
      jsonPath: .status.claim.machineName
      name: Machine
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
        description: TalosHost is a physical or virtual machine that boots Talos into
          maintenance mode, and that a Machine can claim.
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
            description: spec identifies the host.
            properties:
              address:
                description: address is the IP address of the host once it is configured.
                  It must be static, or reserved in DHCP.
                maxLength: 45
                minLength: 2
                type: string
                x-kubernetes-validations:
                - message: must be an IP address in canonical form, such as 192.0.2.10
                    or 2001:db8::10
                  rule: isIP(self) && ip.isCanonical(self)
              certificateFingerprint:
                description: |-
                  certificateFingerprint is the fingerprint that the host prints on its console in maintenance mode. If it is set, no
                  other server receives the host's config. It changes at every boot, every 12 hours, and with the host's time or
                  address, so set it shortly before the host is claimed.
                maxLength: 44
                minLength: 44
                pattern: ^[A-Za-z0-9+/]{43}=$
                type: string
              failureDomain:
                description: failureDomain is reported for the host's Machine. A Machine
                  that specifies a failure domain claims only hosts in it.
                maxLength: 256
                minLength: 1
                type: string
              maintenanceAddress:
                description: maintenanceAddress is the IP address of the host in maintenance
                  mode, if a patch changes it. Defaults to address.
                maxLength: 45
                minLength: 2
                type: string
                x-kubernetes-validations:
                - message: must be an IP address in canonical form, such as 192.0.2.10
                    or 2001:db8::10
                  rule: isIP(self) && ip.isCanonical(self)
              release:
                description: release specifies what happens to the host when its Machine
                  is deleted.
                minProperties: 1
                properties:
                  policy:
                    description: |-
                      policy is Reset or Retain. By default a host is reset, unless it was adopted, or its whole Cluster or control plane
                      is being deleted.
                    enum:
                    - Reset
                    - Retain
                    type: string
                  wipeDisks:
                    description: |-
                      wipeDisks are disks other than the system disk that a reset also wipes, each as a device path or a link below
                      /dev/disk. Prefer a link in /dev/disk/by-id, because device paths can change at boot.
                    items:
                      maxLength: 256
                      minLength: 6
                      pattern: ^/dev/[A-Za-z0-9._/:+-]+$
                      type: string
                    maxItems: 64
                    minItems: 1
                    type: array
                    x-kubernetes-list-type: set
                type: object
                x-kubernetes-validations:
                - message: wipeDisks has no effect with policy Retain
                  rule: '!has(self.wipeDisks) || !has(self.policy) || self.policy
                    != ''Retain'''
              systemUUID:
                description: |-
                  systemUUID is the SMBIOS UUID that the host must report to receive a config or a reset. Defaults to the first UUID
                  that was seen at the address.
                maxLength: 36
                minLength: 36
                pattern: ^[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}$
                type: string
              values:
                additionalProperties:
                  type: string
                description: |-
                  values are settings of this host, such as a MAC address or a disk, that patches use as $(host.values.KEY). They are
                  not secret.
                maxProperties: 64
                minProperties: 1
                type: object
                x-kubernetes-validations:
                - message: each key must be a letter followed by at most 62 letters
                    and digits, such as installDisk
                  rule: self.all(key, key.matches('^[a-zA-Z][a-zA-Z0-9]{0,62}$'))
                - message: each value must have 1 to 1024 characters
                  rule: self.all(key, size(self[key]) >= 1 && size(self[key]) <= 1024)
            required:
            - address
            type: object
          status:
            description: status is the observed state.
            minProperties: 1
            properties:
              claim:
                description: claim names the Machine that holds the host, or that
                  last held a retained host.
                properties:
                  clusterName:
                    description: clusterName is the name of the Cluster.
                    maxLength: 63
                    minLength: 1
                    type: string
                  hostMachineName:
                    description: hostMachineName is the name of the TalosHostMachine.
                    maxLength: 253
                    minLength: 1
                    type: string
                  machineName:
                    description: machineName is the name of the Machine.
                    maxLength: 253
                    minLength: 1
                    type: string
                required:
                - clusterName
                - hostMachineName
                - machineName
                type: object
              conditions:
                description: 'conditions of the TalosHost: Ready, Paused.'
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
              disks:
                description: disks are those that the host last reported in maintenance
                  mode.
                items:
                  description: HostDisk is a disk of a host.
                  properties:
                    model:
                      description: model is the disk's model name.
                      maxLength: 256
                      minLength: 1
                      type: string
                    path:
                      description: path is the device path, for example "/dev/sda".
                      maxLength: 256
                      minLength: 1
                      type: string
                    serial:
                      description: serial is the disk's serial number.
                      maxLength: 256
                      minLength: 1
                      type: string
                    sizeBytes:
                      description: sizeBytes is the disk's capacity.
                      format: int64
                      minimum: 1
                      type: integer
                    transport:
                      description: transport is, for example, "nvme", "sata" or "usb".
                      maxLength: 256
                      minLength: 1
                      type: string
                    use:
                      description: use is what the disk holds. It is unset for a disk
                        without a partition or a known file system.
                      enum:
                      - System
                      - BootMedium
                      - Data
                      type: string
                    wwid:
                      description: wwid is the disk's World Wide Identifier.
                      maxLength: 256
                      minLength: 1
                      type: string
                  required:
                  - path
                  - sizeBytes
                  type: object
                maxItems: 256
                minItems: 1
                type: array
                x-kubernetes-list-type: atomic
              links:
                description: links are the network links that the host last reported
                  in maintenance mode.
                items:
                  description: HostLink is a network link of a host.
                  properties:
                    addresses:
                      description: addresses are the link's IP addresses, with their
                        prefix lengths.
                      items:
                        maxLength: 49
                        minLength: 1
                        type: string
                      maxItems: 256
                      minItems: 1
                      type: array
                      x-kubernetes-list-type: atomic
                    hardwareAddress:
                      description: hardwareAddress is the link's MAC address.
                      maxLength: 256
                      minLength: 1
                      type: string
                    name:
                      description: name of the link, for example "enp1s0".
                      maxLength: 256
                      minLength: 1
                      type: string
                  required:
                  - name
                  type: object
                maxItems: 256
                minItems: 1
                type: array
                x-kubernetes-list-type: atomic
              observedGeneration:
                description: observedGeneration is the generation that the status
                  was computed from.
                format: int64
                minimum: 1
                type: integer
              phase:
                description: phase is the stage of the host's life cycle.
                enum:
                - Available
                - Claimed
                - Provisioning
                - Provisioned
                - Releasing
                - Retained
                type: string
              systemUUID:
                description: systemUUID is the SMBIOS UUID that the host last reported.
                maxLength: 256
                minLength: 1
                type: string
              talosVersion:
                description: talosVersion is the version that the host last reported.
                maxLength: 256
                minLength: 1
                type: string
            type: object
        required:
        - spec
        type: object
        x-kubernetes-validations:
        - message: metadata.name may have at most 63 characters, because it becomes
            a label value
          rule: self.metadata.name.size() <= 63
    served: true
    storage: true
    subresources:
      status: {}
