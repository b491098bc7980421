---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.21.0
  labels:
    clusterctl.cluster.x-k8s.io/move: ""
  name: talosstorages.bootstrap.ichor.maesh.dev
spec:
  group: bootstrap.ichor.maesh.dev
  names:
    categories:
    - cluster-api
    kind: TalosStorage
    listKind: TalosStorageList
    plural: talosstorages
    singular: talosstorage
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: Storage system
      jsonPath: .spec.preset
      name: Preset
      type: string
    - description: Whether every governed machine is prepared
      jsonPath: .status.conditions[?(@.type=='Ready')].status
      name: Ready
      type: string
    - description: Whether no volume is at risk
      jsonPath: .status.conditions[?(@.type=='StorageSafe')].status
      name: Safe
      type: string
    - description: Time since creation
      jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          TalosStorage prepares the nodes that it targets for a storage system, and keeps its data safe while they are
          disrupted. Where several match a machine, the first by name governs it.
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
            description: spec is the desired storage configuration.
            properties:
              additionalDisks:
                description: |-
                  additionalDisks are further Longhorn disks on each node, each on its own Talos volume. On a node that Longhorn
                  already knows, the condition DisksReady gives the command that adds one.
                items:
                  description: StorageDisk is a Longhorn disk with the Talos volume
                    under it.
                  properties:
                    diskTags:
                      description: diskTags are Longhorn tags of this disk. It does
                        not inherit spec.diskTags.
                      items:
                        maxLength: 63
                        minLength: 1
                        type: string
                      maxItems: 32
                      minItems: 1
                      type: array
                      x-kubernetes-list-type: set
                    name:
                      description: name identifies the disk. The Talos volume and
                        the Longhorn disk are both named longhorn-<name>.
                      maxLength: 25
                      minLength: 1
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                      type: string
                    storageReserved:
                      anyOf:
                      - type: integer
                      - type: string
                      description: storageReserved is the space on this disk that
                        Longhorn leaves free. It has the form and the default of spec.storageReserved.
                      pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                      x-kubernetes-int-or-string: true
                    volume:
                      description: volume is the Talos volume, of type Partition or
                        Disk.
                      properties:
                        diskSelector:
                          description: |-
                            diskSelector is a CEL expression over Talos' disk object, for example `disk.transport == "nvme" && !system_disk`.
                            With type Disk, it must match exactly one disk, and cannot use system_disk.
                          maxLength: 2048
                          minLength: 1
                          type: string
                        encryption:
                          description: encryption of the volume.
                          properties:
                            keys:
                              description: keys unlock the volume, one per slot. At
                                least one is required.
                              items:
                                description: StorageEncryptionKey is one key that
                                  opens a volume.
                                properties:
                                  kmsEndpoint:
                                    description: kmsEndpoint is the address of the
                                      network service that seals the key.
                                    maxLength: 512
                                    minLength: 8
                                    pattern: ^(https|grpc)://[^@\s]+$
                                    type: string
                                  slot:
                                    description: slot is the LUKS2 key slot.
                                    format: int32
                                    maximum: 31
                                    minimum: 0
                                    type: integer
                                  source:
                                    description: source of the key.
                                    enum:
                                    - NodeID
                                    - TPM
                                    - KMS
                                    type: string
                                required:
                                - slot
                                - source
                                type: object
                                x-kubernetes-validations:
                                - message: kmsEndpoint must be set with source KMS,
                                    and only then
                                  rule: (self.source == 'KMS') == has(self.kmsEndpoint)
                              maxItems: 8
                              minItems: 1
                              type: array
                              x-kubernetes-list-map-keys:
                              - slot
                              x-kubernetes-list-type: map
                          required:
                          - keys
                          type: object
                        filesystem:
                          description: filesystem of the volume. Defaults to xfs.
                            The longhorn-v2 preset has none.
                          enum:
                          - xfs
                          - ext4
                          type: string
                        grow:
                          description: |-
                            grow makes each boot extend the partition up to maxSize, into the free space that directly follows it. Enabling it,
                            or then raising maxSize, reboots the nodes. It needs type Partition, preset longhorn-v1, and a maxSize that is unset
                            or not a percentage. Defaults to Disabled.
                          enum:
                          - Enabled
                          - Disabled
                          type: string
                        maxSize:
                          description: |-
                            maxSize is the maximum partition size, for example "500GiB", or a percentage of the disk's free space, for example
                            "80%". Defaults to all of it.
                          maxLength: 32
                          minLength: 1
                          pattern: ^[0-9]+(\.[0-9]+)? ?(%|([kKMGTPE]i?)?B?)$
                          type: string
                        minSize:
                          description: minSize is the minimum partition size, for
                            example "10GiB".
                          maxLength: 32
                          minLength: 1
                          pattern: ^[0-9]+(\.[0-9]+)? ?([kKMGTPE]i?)?B?$
                          type: string
                        type:
                          description: type of the volume. With Existing, patches
                            prepare the nodes, and the TalosStorage only protects
                            the volumes.
                          enum:
                          - Directory
                          - Partition
                          - Disk
                          - Existing
                          type: string
                      required:
                      - type
                      type: object
                      x-kubernetes-validations:
                      - message: diskSelector must be set with type Partition or Disk;
                          type Directory has none of diskSelector, minSize, maxSize,
                          filesystem, encryption
                        rule: 'self.type in [''Directory'', ''Existing''] ? !has(self.diskSelector)
                          && !has(self.minSize) && !has(self.maxSize) && !has(self.filesystem)
                          && !has(self.encryption) : has(self.diskSelector)'
                      - message: 'type Disk uses the whole disk: minSize and maxSize
                          have no meaning'
                        rule: self.type != 'Disk' || (!has(self.minSize) && !has(self.maxSize))
                  required:
                  - name
                  - volume
                  type: object
                maxItems: 32
                minItems: 1
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              clusterName:
                description: clusterName is the name of the one Cluster this applies
                  to.
                maxLength: 63
                minLength: 1
                type: string
              clusterSelector:
                description: |-
                  clusterSelector selects the Clusters this applies to by their labels. An empty selector selects every Cluster of the
                  namespace.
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
              delete:
                description: delete specifies the requirements for deleting a machine.
                minProperties: 1
                properties:
                  stallTimeoutSeconds:
                    description: |-
                      stallTimeoutSeconds is how long an evacuation may make no progress before it is reported as stalled. Deletion stays
                      blocked. Defaults to 1800.
                    format: int32
                    maximum: 86400
                    minimum: 60
                    type: integer
                  strategy:
                    description: strategy before a deletion. Defaults to Evict.
                    enum:
                    - WaitHealthy
                    - Evict
                    - None
                    type: string
                type: object
              diskTags:
                description: diskTags are Longhorn tags of the disk, applied by Longhorn
                  when it first sees the node.
                items:
                  maxLength: 63
                  minLength: 1
                  type: string
                maxItems: 32
                minItems: 1
                type: array
                x-kubernetes-list-type: set
              machineSelector:
                description: |-
                  machineSelector matches labels of the CAPI Machine (for a MachinePool: of its machine template).
                  Unset or empty selects every machine of the targeted Clusters.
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
              maxConcurrentDisruptions:
                description: maxConcurrentDisruptions is how many nodes with this
                  storage may be disrupted at a time. Defaults to 1.
                format: int32
                maximum: 100
                minimum: 1
                type: integer
              namespace:
                description: namespace that the storage system runs in. Defaults to
                  longhorn-system.
                maxLength: 63
                minLength: 1
                pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                type: string
              nodeTags:
                description: nodeTags are Longhorn tags of the node, applied by Longhorn
                  when it first sees the node.
                items:
                  maxLength: 63
                  minLength: 1
                  type: string
                maxItems: 32
                minItems: 1
                type: array
                x-kubernetes-list-type: set
              preset:
                description: preset is the storage system.
                enum:
                - longhorn-v1
                - longhorn-v2
                type: string
              reboot:
                description: reboot specifies the requirements for rebooting a node.
                minProperties: 1
                properties:
                  instanceManagerPods:
                    description: 'instanceManagerPods specifies whether a drain evicts
                      Longhorn''s instance managers: Evict or Skip. Defaults to Evict.'
                    enum:
                    - Evict
                    - Skip
                    type: string
                  minHealthyElsewhere:
                    anyOf:
                    - type: integer
                    - type: string
                    description: |-
                      minHealthyElsewhere is how many healthy replicas a volume must have on other nodes: Auto, or a number. Defaults to
                      Auto, which is one less than the volume's replica count, but at least one, at most two, and no more than there are
                      other storage nodes, including prepared Nodes that Longhorn has yet to register. Replicas that share a node count
                      once. It also applies to delete strategy WaitHealthy, with a minimum of one.
                    x-kubernetes-int-or-string: true
                    x-kubernetes-validations:
                    - message: minHealthyElsewhere must be Auto or a number from 0
                        to 20
                      rule: 'type(self) == int ? self >= 0 && self <= 20 : self ==
                        ''Auto'''
                  singleReplica:
                    description: |-
                      singleReplica specifies what to do about volumes with one replica on the node: Block, or AllowStopped (allow when
                      detached). Defaults to Block.
                    enum:
                    - Block
                    - AllowStopped
                    type: string
                  strategy:
                    description: strategy before a reboot. Defaults to WaitHealthy.
                    enum:
                    - WaitHealthy
                    - Evict
                    - None
                    type: string
                  strictLocal:
                    description: |-
                      strictLocal specifies what to do about volumes with data locality strict-local: Block, or AllowWithAcknowledgement.
                      Defaults to Block.
                    enum:
                    - Block
                    - AllowWithAcknowledgement
                    type: string
                type: object
              storageReserved:
                anyOf:
                - type: integer
                - type: string
                description: |-
                  storageReserved is the space on the disk that Longhorn leaves free, for example "10Gi". If it is unset or 0, Longhorn reserves
                  its storage-reserved-percentage-for-default-disk, which defaults to 30%. Set it to 1 to reserve no space.
                pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                x-kubernetes-int-or-string: true
              volume:
                description: volume is the Talos volume that the storage system keeps
                  its data on.
                properties:
                  diskSelector:
                    description: |-
                      diskSelector is a CEL expression over Talos' disk object, for example `disk.transport == "nvme" && !system_disk`.
                      With type Disk, it must match exactly one disk, and cannot use system_disk.
                    maxLength: 2048
                    minLength: 1
                    type: string
                  encryption:
                    description: encryption of the volume.
                    properties:
                      keys:
                        description: keys unlock the volume, one per slot. At least
                          one is required.
                        items:
                          description: StorageEncryptionKey is one key that opens
                            a volume.
                          properties:
                            kmsEndpoint:
                              description: kmsEndpoint is the address of the network
                                service that seals the key.
                              maxLength: 512
                              minLength: 8
                              pattern: ^(https|grpc)://[^@\s]+$
                              type: string
                            slot:
                              description: slot is the LUKS2 key slot.
                              format: int32
                              maximum: 31
                              minimum: 0
                              type: integer
                            source:
                              description: source of the key.
                              enum:
                              - NodeID
                              - TPM
                              - KMS
                              type: string
                          required:
                          - slot
                          - source
                          type: object
                          x-kubernetes-validations:
                          - message: kmsEndpoint must be set with source KMS, and
                              only then
                            rule: (self.source == 'KMS') == has(self.kmsEndpoint)
                        maxItems: 8
                        minItems: 1
                        type: array
                        x-kubernetes-list-map-keys:
                        - slot
                        x-kubernetes-list-type: map
                    required:
                    - keys
                    type: object
                  filesystem:
                    description: filesystem of the volume. Defaults to xfs. The longhorn-v2
                      preset has none.
                    enum:
                    - xfs
                    - ext4
                    type: string
                  grow:
                    description: |-
                      grow makes each boot extend the partition up to maxSize, into the free space that directly follows it. Enabling it,
                      or then raising maxSize, reboots the nodes. It needs type Partition, preset longhorn-v1, and a maxSize that is unset
                      or not a percentage. Defaults to Disabled.
                    enum:
                    - Enabled
                    - Disabled
                    type: string
                  maxSize:
                    description: |-
                      maxSize is the maximum partition size, for example "500GiB", or a percentage of the disk's free space, for example
                      "80%". Defaults to all of it.
                    maxLength: 32
                    minLength: 1
                    pattern: ^[0-9]+(\.[0-9]+)? ?(%|([kKMGTPE]i?)?B?)$
                    type: string
                  minSize:
                    description: minSize is the minimum partition size, for example
                      "10GiB".
                    maxLength: 32
                    minLength: 1
                    pattern: ^[0-9]+(\.[0-9]+)? ?([kKMGTPE]i?)?B?$
                    type: string
                  type:
                    description: type of the volume. With Existing, patches prepare
                      the nodes, and the TalosStorage only protects the volumes.
                    enum:
                    - Directory
                    - Partition
                    - Disk
                    - Existing
                    type: string
                required:
                - type
                type: object
                x-kubernetes-validations:
                - message: diskSelector must be set with type Partition or Disk; type
                    Directory has none of diskSelector, minSize, maxSize, filesystem,
                    encryption
                  rule: 'self.type in [''Directory'', ''Existing''] ? !has(self.diskSelector)
                    && !has(self.minSize) && !has(self.maxSize) && !has(self.filesystem)
                    && !has(self.encryption) : has(self.diskSelector)'
                - message: 'type Disk uses the whole disk: minSize and maxSize have
                    no meaning'
                  rule: self.type != 'Disk' || (!has(self.minSize) && !has(self.maxSize))
            required:
            - preset
            type: object
            x-kubernetes-validations:
            - message: exactly one of clusterName and clusterSelector must be set
              rule: has(self.clusterName) != has(self.clusterSelector)
          status:
            description: status is the observed state.
            minProperties: 1
            properties:
              blockingVolumes:
                description: blockingVolumes lists up to 50 volumes that block the
                  reboot of a governed node, or a deletion in progress.
                items:
                  description: BlockingVolume is a Longhorn volume that blocks the
                    disruption of a node.
                  properties:
                    clusterName:
                      description: clusterName is the Cluster that has the volume.
                      maxLength: 63
                      minLength: 1
                      type: string
                    detail:
                      description: detail states the problem and the remedy.
                      maxLength: 2048
                      minLength: 1
                      type: string
                    namespace:
                      description: namespace is the namespace of the volume's claim.
                      maxLength: 63
                      minLength: 1
                      type: string
                    node:
                      description: node is the first node that the volume blocks.
                      maxLength: 253
                      minLength: 1
                      type: string
                    pvc:
                      description: pvc is the name of the volume's claim.
                      maxLength: 253
                      minLength: 1
                      type: string
                    reason:
                      description: reason identifies the cause, for example OnlyReplicaOnNode.
                      maxLength: 64
                      minLength: 1
                      type: string
                    volume:
                      description: volume is the name of the Longhorn volume.
                      maxLength: 253
                      minLength: 1
                      type: string
                  required:
                  - clusterName
                  - detail
                  - node
                  - reason
                  - volume
                  type: object
                maxItems: 50
                minItems: 1
                type: array
                x-kubernetes-list-type: atomic
              conditions:
                description: 'conditions of the TalosStorage: Ready, StorageSystemConsistent,
                  ExtensionsPresent, DisksReady, StorageSafe, RolledOut.'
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
              observedGeneration:
                description: observedGeneration is the generation that the status
                  was computed from.
                format: int64
                minimum: 1
                type: integer
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}
