---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.21.0
  labels:
    clusterctl.cluster.x-k8s.io/move: ""
  name: talosnodes.controlplane.ichor.maesh.dev
spec:
  group: controlplane.ichor.maesh.dev
  names:
    categories:
    - cluster-api
    kind: TalosNode
    listKind: TalosNodeList
    plural: talosnodes
    shortNames:
    - tn
    singular: talosnode
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: Cluster
      jsonPath: .metadata.labels['cluster\.x-k8s\.io/cluster-name']
      name: Cluster
      type: string
    - description: Name of the Node
      jsonPath: .status.nodeName
      name: Node
      priority: 1
      type: string
    - description: Running Talos version
      jsonPath: .status.running.talos
      name: Talos
      type: string
    - description: Running kubelet version
      jsonPath: .status.running.kubernetes
      name: Kubernetes
      priority: 1
      type: string
    - description: Whether the node responds and is ready
      jsonPath: .status.conditions[?(@.type=='Healthy')].status
      name: Healthy
      type: string
    - description: Whether the situation ends without you
      jsonPath: .status.state
      name: State
      type: string
    - description: What happens, or what blocks it
      jsonPath: .status.reason
      name: Reason
      type: string
    - description: Running step
      jsonPath: .status.operation.step
      name: Step
      type: string
    - description: Time in this step or situation
      jsonPath: .status.since
      name: Since
      type: date
    - description: Running or next operation
      jsonPath: .status.operation.description
      name: Operation
      type: string
    - description: Cause and remedy
      jsonPath: .status.message
      name: Message
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          TalosNode reports on the node of the Machine of the same name, and takes your requests for it. Ichor creates and
          deletes it.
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
            description: spec holds your requests.
            minProperties: 0
            properties:
              abort:
                description: abort ends the running operation after its cleanup, and
                  stops the rollout as a failure does.
                maxLength: 253
                minLength: 1
                type: string
              maintenance:
                description: maintenance takes the node out of service, once the safety
                  rules allow that. Remove it to return the node.
                properties:
                  durationSeconds:
                    description: |-
                      durationSeconds is how long the node is expected to be out of service, counted from the end of its drain. Storage
                      systems wait that long before they rebuild its data. Afterwards, Ichor alerts, and the maintenance goes on.
                    format: int32
                    maximum: 2592000
                    minimum: 60
                    type: integer
                  mode:
                    description: mode PowerOff also shuts the node down. Defaults
                      to Drain. Changing it ends the maintenance, and starts another.
                    enum:
                    - Drain
                    - PowerOff
                    type: string
                  reason:
                    description: reason appears in the status and in the history.
                    maxLength: 256
                    minLength: 1
                    type: string
                required:
                - durationSeconds
                type: object
              reboot:
                description: reboot requests a reboot, which waits for the safety
                  rules. Remove it to cancel a reboot that has not started.
                maxLength: 253
                minLength: 1
                type: string
              requestedBy:
                description: requestedBy names the users who set the other fields.
                  The webhook sets it.
                minProperties: 1
                properties:
                  abort:
                    description: abort is the user who set spec.abort.
                    maxLength: 512
                    minLength: 1
                    type: string
                  maintenance:
                    description: maintenance is the user who set, changed or removed
                      spec.maintenance.
                    maxLength: 512
                    minLength: 1
                    type: string
                  reboot:
                    description: reboot is the user who set or removed spec.reboot.
                    maxLength: 512
                    minLength: 1
                    type: string
                  retry:
                    description: retry is the user who set spec.retry.
                    maxLength: 512
                    minLength: 1
                    type: string
                type: object
              retry:
                description: retry clears the failed or postponed operation, and reboots
                  a node whose boot has failed.
                maxLength: 253
                minLength: 1
                type: string
            type: object
          status:
            description: status is the observed state.
            minProperties: 1
            properties:
              conditions:
                description: conditions are UpToDate, Healthy and Effective.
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
              desired:
                description: desired is what the node is to run next.
                minProperties: 1
                properties:
                  kubernetes:
                    description: kubernetes is the kubelet's version.
                    maxLength: 256
                    minLength: 1
                    type: string
                  schematic:
                    description: schematic is the ID of the Image Factory schematic.
                    maxLength: 256
                    minLength: 1
                    type: string
                  talos:
                    description: talos is the Talos version.
                    maxLength: 256
                    minLength: 1
                    type: string
                type: object
              message:
                description: message tells what the node waits for or why it has failed,
                  and the remedy.
                maxLength: 8192
                minLength: 1
                type: string
              nodeName:
                description: nodeName is the name of the Node in the workload cluster.
                maxLength: 253
                minLength: 1
                type: string
              operation:
                description: operation is the running or next operation.
                minProperties: 1
                properties:
                  blockedBy:
                    description: blockedBy is the last obstacle that the deletion
                      of the Machine has met.
                    maxLength: 1024
                    minLength: 1
                    type: string
                  cause:
                    description: cause is why Cluster API or the control plane deletes
                      the Machine.
                    maxLength: 1024
                    minLength: 1
                    type: string
                  deadline:
                    description: deadline is when the step times out.
                    format: date-time
                    type: string
                  description:
                    description: description tells what the operation does.
                    maxLength: 8192
                    minLength: 1
                    type: string
                  effect:
                    description: 'effect is what it interrupts: None, Restart of services,
                      Network, Reboot, Maintenance or Deletion.'
                    maxLength: 32
                    minLength: 1
                    type: string
                  failure:
                    description: failure is why the operation has failed.
                    maxLength: 8192
                    minLength: 1
                    type: string
                  kind:
                    description: kind is Upgrade, Config, Reboot, Maintenance or Delete.
                    maxLength: 32
                    minLength: 1
                    type: string
                  recovery:
                    description: recovery is what Ichor is doing about the failure.
                    maxLength: 8192
                    minLength: 1
                    type: string
                  startTime:
                    description: startTime is when the operation began.
                    format: date-time
                    type: string
                  step:
                    description: step is the step that is running, or in which the
                      operation has failed.
                    maxLength: 64
                    minLength: 1
                    type: string
                type: object
              position:
                description: position orders the nodes with pending work. A lower
                  one goes first.
                format: int64
                minimum: 1
                type: integer
              reason:
                description: reason identifies the situation, in CamelCase.
                maxLength: 64
                minLength: 1
                type: string
              running:
                description: running is what the node runs.
                minProperties: 1
                properties:
                  kubernetes:
                    description: kubernetes is the kubelet's version.
                    maxLength: 256
                    minLength: 1
                    type: string
                  schematic:
                    description: schematic is the ID of the Image Factory schematic.
                    maxLength: 256
                    minLength: 1
                    type: string
                  talos:
                    description: talos is the Talos version.
                    maxLength: 256
                    minLength: 1
                    type: string
                type: object
              since:
                description: since is when the current step began, or else when the
                  reason was first reported.
                format: date-time
                type: string
              state:
                description: 'state tells whether the situation ends without you:
                  Done, Progress, Wait or Needs you.'
                maxLength: 32
                minLength: 1
                type: string
              volumes:
                description: volumes are the user and raw volumes that the node has
                  had, or is to have.
                items:
                  description: NodeVolume is a volume on a node's disks.
                  properties:
                    disk:
                      description: disk describes the disk on which the volume was
                        last ready.
                      maxLength: 1024
                      minLength: 1
                      type: string
                    name:
                      description: name is Talos' ID of the volume.
                      maxLength: 253
                      minLength: 1
                      type: string
                    problem:
                      description: problem is why the volume is not ready.
                      maxLength: 8192
                      minLength: 1
                      type: string
                    uuid:
                      description: uuid identifies the partition or the file system.
                      maxLength: 128
                      minLength: 1
                      type: string
                  required:
                  - name
                  type: object
                maxItems: 256
                minItems: 1
                type: array
                x-kubernetes-list-type: atomic
            type: object
        type: object
    served: true
    storage: true
    subresources:
      status: {}
