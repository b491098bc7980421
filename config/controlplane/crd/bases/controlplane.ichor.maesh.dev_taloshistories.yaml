---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.21.0
  labels:
    clusterctl.cluster.x-k8s.io/move: ""
  name: taloshistories.controlplane.ichor.maesh.dev
spec:
  group: controlplane.ichor.maesh.dev
  names:
    categories:
    - cluster-api
    kind: TalosHistory
    listKind: TalosHistoryList
    plural: taloshistories
    singular: taloshistory
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: Cluster
      jsonPath: .metadata.labels['cluster\.x-k8s\.io/cluster-name']
      name: Cluster
      type: string
    - description: Time since creation
      jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: TalosHistory is one page of a Cluster's history, which the history
          command prints. Ichor writes it.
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
            description: spec holds the entries. They are not in a status, because
              clusterctl move drops that.
            minProperties: 1
            properties:
              entries:
                description: entries are in the order in which Ichor recorded them.
                items:
                  description: HistoryEntry is something that has happened to a node
                    or a Cluster.
                  properties:
                    blockedBy:
                      description: blockedBy is what it had to wait for.
                      maxLength: 1024
                      minLength: 1
                      type: string
                    cause:
                      description: cause names the input whose change caused it.
                      maxLength: 1024
                      minLength: 1
                      type: string
                    description:
                      description: description tells what was done.
                      maxLength: 1024
                      minLength: 1
                      type: string
                    downSeconds:
                      description: downSeconds is for how long the node was down.
                      format: int32
                      minimum: 1
                      type: integer
                    endTime:
                      description: endTime is when it ended.
                      format: date-time
                      type: string
                    hostName:
                      description: hostName is the name of the Machine's TalosHost,
                        if it has one.
                      maxLength: 253
                      minLength: 1
                      type: string
                    id:
                      description: id is unique within the Cluster, so that nothing
                        is recorded twice.
                      maxLength: 512
                      minLength: 1
                      type: string
                    kind:
                      description: kind is Upgrade, Config, Reboot, Maintenance, Shutdown,
                        Start, Delete, Retry or Consent.
                      maxLength: 32
                      minLength: 1
                      type: string
                    machine:
                      description: machine is the name of the Machine. It is empty
                        if the entry concerns the whole Cluster.
                      maxLength: 253
                      minLength: 1
                      type: string
                    message:
                      description: message is the cause of the result.
                      maxLength: 1024
                      minLength: 1
                      type: string
                    nodeName:
                      description: nodeName is the name of the Machine's Node.
                      maxLength: 253
                      minLength: 1
                      type: string
                    requestedBy:
                      description: requestedBy is the user who asked for it.
                      maxLength: 512
                      minLength: 1
                      type: string
                    result:
                      description: result is how it ended, in CamelCase.
                      maxLength: 32
                      minLength: 1
                      type: string
                    startTime:
                      description: startTime is when it began.
                      format: date-time
                      type: string
                  required:
                  - id
                  - kind
                  - startTime
                  type: object
                maxItems: 200
                minItems: 1
                type: array
                x-kubernetes-list-type: atomic
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources: {}
