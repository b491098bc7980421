---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.21.0
  labels:
    clusterctl.cluster.x-k8s.io/move: ""
  name: talosconfigpatches.bootstrap.ichor.maesh.dev
spec:
  group: bootstrap.ichor.maesh.dev
  names:
    categories:
    - cluster-api
    kind: TalosConfigPatch
    listKind: TalosConfigPatchList
    plural: talosconfigpatches
    singular: talosconfigpatch
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: Place in the order of layers
      jsonPath: .spec.layer
      name: Layer
      type: string
    - description: Place within the layer
      jsonPath: .spec.priority
      name: Priority
      type: integer
    - description: Machines that the patch applies to
      jsonPath: .status.machines.selected
      name: Selected
      type: integer
    - description: Machines that run a config with it
      jsonPath: .status.machines.applied
      name: Applied
      type: integer
    - description: Whether the patch is valid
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
        description: TalosConfigPatch is a patch, in typed Talos documents, of the
          machine configs that it targets.
        properties:
          apiVersion:
            type: string
          kind:
            type: string
          metadata:
            type: object
          spec:
            description: spec is the patch.
            properties:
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
                    items:
                      properties:
                        key:
                          type: string
                        operator:
                          type: string
                        values:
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
                    type: object
                type: object
                x-kubernetes-map-type: atomic
              deletions:
                description: deletions remove documents or fields after documents
                  are merged. Missing targets are ignored.
                items:
                  description: PatchDeletion removes a document, or one field of it.
                  properties:
                    kind:
                      description: kind of the document; "Config" is the legacy document.
                      maxLength: 63
                      minLength: 1
                      pattern: ^[A-Z][A-Za-z0-9]*$
                      type: string
                    name:
                      description: name of the document, for kinds that have one.
                      maxLength: 253
                      minLength: 1
                      type: string
                    path:
                      description: |-
                        path of the field to remove, as a JSON Pointer within the document. FIELD=VALUE selects a list element. Omit it to
                        remove the whole document.
                      maxLength: 512
                      minLength: 2
                      pattern: ^(/([^/~]|~[01])+)+$
                      type: string
                  required:
                  - kind
                  type: object
                maxItems: 128
                minItems: 1
                type: array
                x-kubernetes-list-type: atomic
              documents:
                description: documents are Talos documents, merged in order into the
                  machine config. Ichor's reference describes their fields.
                items:
                  description: Document is one Talos document. It sets kind, and the
                    field that kind names.
                  maxProperties: 2
                  properties:
                    bgpInstanceConfig:
                      description: Runs a BGP speaker (Talos 1.14).
                      properties:
                        advertise:
                          items:
                            maxLength: 1024
                            type: string
                          maxItems: 128
                          type: array
                        importRoutes:
                          items:
                            properties:
                              bgpInstance:
                                maxLength: 1024
                                type: string
                              prefixes:
                                items:
                                  maxLength: 64
                                  pattern: ^[0-9a-fA-F:.]+/[0-9]{1,3}$|\$\(
                                  type: string
                                maxItems: 128
                                type: array
                            type: object
                          maxItems: 128
                          type: array
                        installRoutes:
                          type: boolean
                        localASN:
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                        maxPaths:
                          maximum: 255
                          minimum: 0
                          type: integer
                        multipath:
                          type: boolean
                        name:
                          maxLength: 1024
                          minLength: 1
                          type: string
                        neighbors:
                          items:
                            properties:
                              address:
                                maxLength: 64
                                pattern: ^[0-9a-fA-F:.]+(%[0-9A-Za-z._-]+)?$|\$\(
                                type: string
                              bfd:
                                properties:
                                  detectMultiplier:
                                    maximum: 255
                                    minimum: 0
                                    type: integer
                                  receiveInterval:
                                    maxLength: 64
                                    pattern: ^(\d+(\.\d+)?([num]?s|m|h))+$
                                    type: string
                                  transmitInterval:
                                    maxLength: 64
                                    pattern: ^(\d+(\.\d+)?([num]?s|m|h))+$
                                    type: string
                                type: object
                              holdTime:
                                maxLength: 64
                                pattern: ^(\d+(\.\d+)?([num]?s|m|h))+$
                                type: string
                              link:
                                maxLength: 1024
                                type: string
                              localASN:
                                maximum: 4294967295
                                minimum: 0
                                type: integer
                              passive:
                                type: boolean
                              peerASN:
                                maximum: 4294967295
                                minimum: 0
                                type: integer
                            type: object
                          maxItems: 128
                          type: array
                        routeSource:
                          maxLength: 64
                          pattern: ^[0-9a-fA-F:.]+(%[0-9A-Za-z._-]+)?$|\$\(
                          type: string
                        routerID:
                          maxLength: 64
                          pattern: ^[0-9a-fA-F:.]+(%[0-9A-Za-z._-]+)?$|\$\(
                          type: string
                        vrf:
                          maxLength: 1024
                          type: string
                      required:
                      - name
                      type: object
                    blackholeRouteConfig:
                      description: Adds a route that drops packets (Talos 1.13).
                      properties:
                        metric:
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                        name:
                          maxLength: 1024
                          minLength: 1
                          type: string
                      required:
                      - name
                      type: object
                    bondConfig:
                      description: Bonds links into one.
                      properties:
                        adActorSysPrio:
                          maximum: 65535
                          minimum: 0
                          type: integer
                        adLACPActive:
                          enum:
                          - "off"
                          - "on"
                          type: string
                        adSelect:
                          enum:
                          - stable
                          - bandwidth
                          - count
                          type: string
                        adUserPortKey:
                          maximum: 65535
                          minimum: 0
                          type: integer
                        addresses:
                          items:
                            properties:
                              address:
                                maxLength: 64
                                pattern: ^[0-9a-fA-F:.]+/[0-9]{1,3}$|\$\(
                                type: string
                              routePriority:
                                maximum: 4294967295
                                minimum: 0
                                type: integer
                            type: object
                          maxItems: 128
                          type: array
                        allSlavesActive:
                          maximum: 255
                          minimum: 0
                          type: integer
                        arpAllTargets:
                          enum:
                          - any
                          - all
                          type: string
                        arpInterval:
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                        arpIpTargets:
                          items:
                            maxLength: 64
                            pattern: ^[0-9a-fA-F:.]+(%[0-9A-Za-z._-]+)?$|\$\(
                            type: string
                          maxItems: 128
                          type: array
                        arpValidate:
                          enum:
                          - none
                          - active
                          - backup
                          - all
                          - filter
                          - filter-active
                          - filter-backup
                          type: string
                        bondMode:
                          enum:
                          - balance-rr
                          - active-backup
                          - balance-xor
                          - broadcast
                          - 802.3ad
                          - balance-tlb
                          - balance-alb
                          type: string
                        downdelay:
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                        failOverMac:
                          enum:
                          - none
                          - active
                          - follow
                          type: string
                        hardwareAddr:
                          maxLength: 400
                          pattern: ^([0-9a-fA-F]{2}:)*[0-9a-fA-F]{2}$|\$\(
                          type: string
                        lacpRate:
                          enum:
                          - slow
                          - fast
                          type: string
                        links:
                          items:
                            maxLength: 1024
                            type: string
                          maxItems: 128
                          type: array
                        lpInterval:
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                        miimon:
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                        minLinks:
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                        missedMax:
                          maximum: 255
                          minimum: 0
                          type: integer
                        mtu:
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                        multicast:
                          type: boolean
                        name:
                          maxLength: 1024
                          minLength: 1
                          type: string
                        nsIp6Targets:
                          items:
                            maxLength: 64
                            pattern: ^[0-9a-fA-F:.]+(%[0-9A-Za-z._-]+)?$|\$\(
                            type: string
                          maxItems: 128
                          type: array
                        numPeerNotif:
                          maximum: 255
                          minimum: 0
                          type: integer
                        packetsPerSlave:
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                        peerNotifDelay:
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                        primaryReselect:
                          enum:
                          - always
                          - better
                          - failure
                          type: string
                        resendIGMP:
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                        routes:
                          items:
                            properties:
                              destination:
                                maxLength: 64
                                pattern: ^[0-9a-fA-F:.]+/[0-9]{1,3}$|\$\(
                                type: string
                              gateway:
                                maxLength: 64
                                pattern: ^[0-9a-fA-F:.]+(%[0-9A-Za-z._-]+)?$|\$\(
                                type: string
                              metric:
                                maximum: 4294967295
                                minimum: 0
                                type: integer
                              mtu:
                                maximum: 4294967295
                                minimum: 0
                                type: integer
                              source:
                                maxLength: 64
                                pattern: ^[0-9a-fA-F:.]+(%[0-9A-Za-z._-]+)?$|\$\(
                                type: string
                              table:
                                pattern: ^(unspec|default|main|local|[0-9]{1,10})$
                                x-kubernetes-int-or-string: true
                            type: object
                          maxItems: 128
                          type: array
                        tlbLogicalLb:
                          maximum: 255
                          minimum: 0
                          type: integer
                        up:
                          type: boolean
                        updelay:
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                        useCarrier:
                          type: boolean
                        xmitHashPolicy:
                          enum:
                          - layer2
                          - layer3+4
                          - layer2+3
                          - encap2+3
                          - encap3+4
                          type: string
                      required:
                      - name
                      type: object
                    bridgeConfig:
                      description: Bridges links.
                      properties:
                        addresses:
                          items:
                            properties:
                              address:
                                maxLength: 64
                                pattern: ^[0-9a-fA-F:.]+/[0-9]{1,3}$|\$\(
                                type: string
                              routePriority:
                                maximum: 4294967295
                                minimum: 0
                                type: integer
                            type: object
                          maxItems: 128
                          type: array
                        hardwareAddr:
                          maxLength: 400
                          pattern: ^([0-9a-fA-F]{2}:)*[0-9a-fA-F]{2}$|\$\(
                          type: string
                        links:
                          items:
                            maxLength: 1024
                            type: string
                          maxItems: 128
                          type: array
                        mtu:
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                        multicast:
                          type: boolean
                        name:
                          maxLength: 1024
                          minLength: 1
                          type: string
                        routes:
                          items:
                            properties:
                              destination:
                                maxLength: 64
                                pattern: ^[0-9a-fA-F:.]+/[0-9]{1,3}$|\$\(
                                type: string
                              gateway:
                                maxLength: 64
                                pattern: ^[0-9a-fA-F:.]+(%[0-9A-Za-z._-]+)?$|\$\(
                                type: string
                              metric:
                                maximum: 4294967295
                                minimum: 0
                                type: integer
                              mtu:
                                maximum: 4294967295
                                minimum: 0
                                type: integer
                              source:
                                maxLength: 64
                                pattern: ^[0-9a-fA-F:.]+(%[0-9A-Za-z._-]+)?$|\$\(
                                type: string
                              table:
                                pattern: ^(unspec|default|main|local|[0-9]{1,10})$
                                x-kubernetes-int-or-string: true
                            type: object
                          maxItems: 128
                          type: array
                        stp:
                          properties:
                            enabled:
                              type: boolean
                          type: object
                        up:
                          type: boolean
                        vlan:
                          properties:
                            filtering:
                              type: boolean
                          type: object
                      required:
                      - name
                      type: object
                    config:
                      description: The machine and cluster settings that have no kind
                        of their own in the node's Talos version.
                      properties:
                        cluster:
                          properties:
                            acceptedCAs:
                              description: 'Rejected: trust root; use TalosClusterConfig.spec.acceptedCAsSecretRef.'
                              items:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              type: array
                              x-kubernetes-validations:
                              - message: trust root; use TalosClusterConfig.spec.acceptedCAsSecretRef
                                reason: FieldValueForbidden
                                rule: "false"
                            adminKubeconfig:
                              properties:
                                certLifetime:
                                  maxLength: 64
                                  pattern: ^(\d+(\.\d+)?([num]?s|m|h))+$
                                  type: string
                              type: object
                            aescbcEncryptionSecret:
                              description: 'Rejected: cluster secret; it comes from
                                the secrets bundle.'
                              type: string
                              x-kubernetes-validations:
                              - message: cluster secret; it comes from the secrets
                                  bundle
                                reason: FieldValueForbidden
                                rule: "false"
                            aggregatorCA:
                              description: 'Rejected: cluster secret; it comes from
                                the secrets bundle.'
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                              x-kubernetes-validations:
                              - message: cluster secret; it comes from the secrets
                                  bundle
                                reason: FieldValueForbidden
                                rule: "false"
                            allowSchedulingOnControlPlanes:
                              type: boolean
                            allowSchedulingOnMasters:
                              type: boolean
                            apiServer:
                              properties:
                                admissionControl:
                                  items:
                                    properties:
                                      configuration:
                                        properties:
                                          apiVersion:
                                            enum:
                                            - pod-security.admission.config.k8s.io/v1
                                            - pod-security.admission.config.k8s.io/v1beta1
                                            - pod-security.admission.config.k8s.io/v1alpha1
                                            type: string
                                          defaults:
                                            properties:
                                              audit:
                                                type: string
                                              audit-version:
                                                type: string
                                              enforce:
                                                type: string
                                              enforce-version:
                                                type: string
                                              warn:
                                                type: string
                                              warn-version:
                                                type: string
                                            type: object
                                          exemptions:
                                            properties:
                                              namespaces:
                                                items:
                                                  type: string
                                                type: array
                                              runtimeClasses:
                                                items:
                                                  type: string
                                                type: array
                                              usernames:
                                                items:
                                                  type: string
                                                type: array
                                            type: object
                                          kind:
                                            enum:
                                            - PodSecurityConfiguration
                                            type: string
                                        type: object
                                      configurationFrom:
                                        properties:
                                          configMapKeyRef:
                                            properties:
                                              key:
                                                maxLength: 253
                                                pattern: ^[-._a-zA-Z0-9]+$
                                                type: string
                                              name:
                                                maxLength: 253
                                                pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                                type: string
                                            required:
                                            - key
                                            - name
                                            type: object
                                          secretKeyRef:
                                            properties:
                                              key:
                                                maxLength: 253
                                                pattern: ^[-._a-zA-Z0-9]+$
                                                type: string
                                              name:
                                                maxLength: 253
                                                pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                                type: string
                                            required:
                                            - key
                                            - name
                                            type: object
                                        type: object
                                        x-kubernetes-validations:
                                        - message: set exactly one of secretKeyRef
                                            and configMapKeyRef
                                          rule: has(self.secretKeyRef)!=has(self.configMapKeyRef)
                                      name:
                                        maxLength: 63
                                        type: string
                                    type: object
                                    x-kubernetes-validations:
                                    - message: set one of configuration and configurationFrom
                                      rule: '!has(self.configuration)||!has(self.configurationFrom)'
                                    - message: 'configuration: only for PodSecurity;
                                        use configurationFrom'
                                      reason: FieldValueForbidden
                                      rule: '!has(self.configuration)||has(self.name)&&self.name
                                        in [''PodSecurity'']'
                                  maxItems: 128
                                  type: array
                                auditPolicy:
                                  properties:
                                    apiVersion:
                                      enum:
                                      - audit.k8s.io/v1
                                      type: string
                                    kind:
                                      enum:
                                      - Policy
                                      type: string
                                    metadata:
                                      description: 'Rejected: has no effect in an
                                        audit policy; leave it out.'
                                      type: object
                                      x-kubernetes-preserve-unknown-fields: true
                                      x-kubernetes-validations:
                                      - message: has no effect in an audit policy;
                                          leave it out
                                        reason: FieldValueForbidden
                                        rule: "false"
                                    omitManagedFields:
                                      type: boolean
                                    omitStages:
                                      items:
                                        enum:
                                        - RequestReceived
                                        - ResponseStarted
                                        - ResponseComplete
                                        - Panic
                                        type: string
                                      type: array
                                    rules:
                                      items:
                                        properties:
                                          level:
                                            enum:
                                            - None
                                            - Metadata
                                            - Request
                                            - RequestResponse
                                            type: string
                                          namespaces:
                                            items:
                                              type: string
                                            type: array
                                          nonResourceURLs:
                                            items:
                                              type: string
                                            type: array
                                          omitManagedFields:
                                            type: boolean
                                          omitStages:
                                            items:
                                              enum:
                                              - RequestReceived
                                              - ResponseStarted
                                              - ResponseComplete
                                              - Panic
                                              type: string
                                            type: array
                                          resources:
                                            items:
                                              properties:
                                                group:
                                                  type: string
                                                resourceNames:
                                                  items:
                                                    type: string
                                                  type: array
                                                resources:
                                                  items:
                                                    type: string
                                                  type: array
                                              type: object
                                            type: array
                                          userGroups:
                                            items:
                                              type: string
                                            type: array
                                          users:
                                            items:
                                              type: string
                                            type: array
                                          verbs:
                                            items:
                                              type: string
                                            type: array
                                        type: object
                                      type: array
                                  required:
                                  - apiVersion
                                  - kind
                                  type: object
                                authorizationConfig:
                                  items:
                                    properties:
                                      name:
                                        maxLength: 1024
                                        type: string
                                      type:
                                        maxLength: 1024
                                        type: string
                                      webhook:
                                        properties:
                                          authorizedTTL:
                                            maxLength: 64
                                            pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                                            type: string
                                          cacheAuthorizedRequests:
                                            type: boolean
                                          cacheUnauthorizedRequests:
                                            type: boolean
                                          connectionInfo:
                                            properties:
                                              kubeConfigFile:
                                                type: string
                                              type:
                                                type: string
                                            type: object
                                          failurePolicy:
                                            type: string
                                          matchConditionSubjectAccessReviewVersion:
                                            type: string
                                          matchConditions:
                                            items:
                                              properties:
                                                expression:
                                                  maxLength: 10240
                                                  type: string
                                              type: object
                                            type: array
                                          subjectAccessReviewVersion:
                                            type: string
                                          timeout:
                                            maxLength: 64
                                            pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                                            type: string
                                          unauthorizedTTL:
                                            maxLength: 64
                                            pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                                            type: string
                                        type: object
                                    type: object
                                  maxItems: 128
                                  type: array
                                certSANs:
                                  items:
                                    maxLength: 1024
                                    type: string
                                  maxItems: 128
                                  type: array
                                disablePodSecurityPolicy:
                                  type: boolean
                                env:
                                  additionalProperties:
                                    type: string
                                  maxProperties: 256
                                  type: object
                                envFrom:
                                  additionalProperties:
                                    properties:
                                      configMapKeyRef:
                                        properties:
                                          key:
                                            maxLength: 253
                                            pattern: ^[-._a-zA-Z0-9]+$
                                            type: string
                                          name:
                                            maxLength: 253
                                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                            type: string
                                        required:
                                        - key
                                        - name
                                        type: object
                                      secretKeyRef:
                                        properties:
                                          key:
                                            maxLength: 253
                                            pattern: ^[-._a-zA-Z0-9]+$
                                            type: string
                                          name:
                                            maxLength: 253
                                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                            type: string
                                        required:
                                        - key
                                        - name
                                        type: object
                                    type: object
                                    x-kubernetes-validations:
                                    - message: set exactly one of secretKeyRef and
                                        configMapKeyRef
                                      rule: has(self.secretKeyRef)!=has(self.configMapKeyRef)
                                  maxProperties: 64
                                  type: object
                                extraArgs:
                                  additionalProperties:
                                    items:
                                      maxLength: 4096
                                      type: string
                                    maxItems: 128
                                    type: array
                                  maxProperties: 256
                                  type: object
                                extraVolumes:
                                  items:
                                    properties:
                                      hostPath:
                                        maxLength: 1024
                                        type: string
                                      mountPath:
                                        maxLength: 1024
                                        type: string
                                      readonly:
                                        type: boolean
                                    type: object
                                  maxItems: 128
                                  type: array
                                image:
                                  maxLength: 1024
                                  type: string
                                resources:
                                  properties:
                                    limits:
                                      additionalProperties:
                                        pattern: ^[+-]?([0-9]+\.?[0-9]*|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]+)?$
                                        x-kubernetes-int-or-string: true
                                      maxProperties: 256
                                      type: object
                                    requests:
                                      additionalProperties:
                                        pattern: ^[+-]?([0-9]+\.?[0-9]*|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]+)?$
                                        x-kubernetes-int-or-string: true
                                      maxProperties: 256
                                      type: object
                                  type: object
                              type: object
                            ca:
                              description: 'Rejected: cluster secret; it comes from
                                the secrets bundle.'
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                              x-kubernetes-validations:
                              - message: cluster secret; it comes from the secrets
                                  bundle
                                reason: FieldValueForbidden
                                rule: "false"
                            clusterName:
                              description: 'Rejected: follows from the Cluster object.'
                              type: string
                              x-kubernetes-validations:
                              - message: follows from the Cluster object
                                reason: FieldValueForbidden
                                rule: "false"
                            controlPlane:
                              properties:
                                endpoint:
                                  description: 'Rejected: follows from the Cluster
                                    object.'
                                  type: object
                                  x-kubernetes-preserve-unknown-fields: true
                                  x-kubernetes-validations:
                                  - message: follows from the Cluster object
                                    reason: FieldValueForbidden
                                    rule: "false"
                                localAPIServerPort:
                                  type: integer
                              type: object
                            controllerManager:
                              properties:
                                env:
                                  additionalProperties:
                                    type: string
                                  maxProperties: 256
                                  type: object
                                envFrom:
                                  additionalProperties:
                                    properties:
                                      configMapKeyRef:
                                        properties:
                                          key:
                                            maxLength: 253
                                            pattern: ^[-._a-zA-Z0-9]+$
                                            type: string
                                          name:
                                            maxLength: 253
                                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                            type: string
                                        required:
                                        - key
                                        - name
                                        type: object
                                      secretKeyRef:
                                        properties:
                                          key:
                                            maxLength: 253
                                            pattern: ^[-._a-zA-Z0-9]+$
                                            type: string
                                          name:
                                            maxLength: 253
                                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                            type: string
                                        required:
                                        - key
                                        - name
                                        type: object
                                    type: object
                                    x-kubernetes-validations:
                                    - message: set exactly one of secretKeyRef and
                                        configMapKeyRef
                                      rule: has(self.secretKeyRef)!=has(self.configMapKeyRef)
                                  maxProperties: 64
                                  type: object
                                extraArgs:
                                  additionalProperties:
                                    items:
                                      maxLength: 4096
                                      type: string
                                    maxItems: 128
                                    type: array
                                  maxProperties: 256
                                  type: object
                                extraVolumes:
                                  items:
                                    properties:
                                      hostPath:
                                        maxLength: 1024
                                        type: string
                                      mountPath:
                                        maxLength: 1024
                                        type: string
                                      readonly:
                                        type: boolean
                                    type: object
                                  maxItems: 128
                                  type: array
                                image:
                                  maxLength: 1024
                                  type: string
                                resources:
                                  properties:
                                    limits:
                                      additionalProperties:
                                        pattern: ^[+-]?([0-9]+\.?[0-9]*|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]+)?$
                                        x-kubernetes-int-or-string: true
                                      maxProperties: 256
                                      type: object
                                    requests:
                                      additionalProperties:
                                        pattern: ^[+-]?([0-9]+\.?[0-9]*|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]+)?$
                                        x-kubernetes-int-or-string: true
                                      maxProperties: 256
                                      type: object
                                  type: object
                              type: object
                            coreDNS:
                              properties:
                                disabled:
                                  type: boolean
                                image:
                                  maxLength: 1024
                                  type: string
                              type: object
                            discovery:
                              properties:
                                enabled:
                                  type: boolean
                                registries:
                                  properties:
                                    kubernetes:
                                      properties:
                                        disabled:
                                          type: boolean
                                      type: object
                                    service:
                                      properties:
                                        disabled:
                                          type: boolean
                                        endpoint:
                                          maxLength: 1024
                                          type: string
                                      type: object
                                  type: object
                              type: object
                            etcd:
                              properties:
                                advertisedSubnets:
                                  items:
                                    maxLength: 1024
                                    type: string
                                  maxItems: 128
                                  type: array
                                ca:
                                  description: 'Rejected: cluster secret; it comes
                                    from the secrets bundle.'
                                  type: object
                                  x-kubernetes-preserve-unknown-fields: true
                                  x-kubernetes-validations:
                                  - message: cluster secret; it comes from the secrets
                                      bundle
                                    reason: FieldValueForbidden
                                    rule: "false"
                                extraArgs:
                                  additionalProperties:
                                    items:
                                      maxLength: 4096
                                      type: string
                                    maxItems: 128
                                    type: array
                                  maxProperties: 256
                                  type: object
                                image:
                                  maxLength: 1024
                                  type: string
                                listenSubnets:
                                  items:
                                    maxLength: 1024
                                    type: string
                                  maxItems: 128
                                  type: array
                                subnet:
                                  maxLength: 1024
                                  type: string
                              type: object
                            externalCloudProvider:
                              properties:
                                enabled:
                                  type: boolean
                                manifests:
                                  items:
                                    maxLength: 1024
                                    type: string
                                  maxItems: 128
                                  type: array
                              type: object
                            extraManifestHeaders:
                              additionalProperties:
                                type: string
                              maxProperties: 256
                              type: object
                            extraManifestHeadersFrom:
                              additionalProperties:
                                properties:
                                  configMapKeyRef:
                                    properties:
                                      key:
                                        maxLength: 253
                                        pattern: ^[-._a-zA-Z0-9]+$
                                        type: string
                                      name:
                                        maxLength: 253
                                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                        type: string
                                    required:
                                    - key
                                    - name
                                    type: object
                                  secretKeyRef:
                                    properties:
                                      key:
                                        maxLength: 253
                                        pattern: ^[-._a-zA-Z0-9]+$
                                        type: string
                                      name:
                                        maxLength: 253
                                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                        type: string
                                    required:
                                    - key
                                    - name
                                    type: object
                                type: object
                                x-kubernetes-validations:
                                - message: set exactly one of secretKeyRef and configMapKeyRef
                                  rule: has(self.secretKeyRef)!=has(self.configMapKeyRef)
                              maxProperties: 64
                              type: object
                            extraManifests:
                              items:
                                maxLength: 1024
                                type: string
                              maxItems: 128
                              type: array
                            id:
                              description: 'Rejected: identity of the cluster; it
                                comes from the secrets bundle.'
                              type: string
                              x-kubernetes-validations:
                              - message: identity of the cluster; it comes from the
                                  secrets bundle
                                reason: FieldValueForbidden
                                rule: "false"
                            inlineManifests:
                              items:
                                properties:
                                  contents:
                                    maxLength: 1048576
                                    type: string
                                  contentsFrom:
                                    properties:
                                      configMapKeyRef:
                                        properties:
                                          key:
                                            maxLength: 253
                                            pattern: ^[-._a-zA-Z0-9]+$
                                            type: string
                                          name:
                                            maxLength: 253
                                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                            type: string
                                        required:
                                        - key
                                        - name
                                        type: object
                                      secretKeyRef:
                                        properties:
                                          key:
                                            maxLength: 253
                                            pattern: ^[-._a-zA-Z0-9]+$
                                            type: string
                                          name:
                                            maxLength: 253
                                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                            type: string
                                        required:
                                        - key
                                        - name
                                        type: object
                                    type: object
                                    x-kubernetes-validations:
                                    - message: set exactly one of secretKeyRef and
                                        configMapKeyRef
                                      rule: has(self.secretKeyRef)!=has(self.configMapKeyRef)
                                  name:
                                    maxLength: 1024
                                    type: string
                                type: object
                                x-kubernetes-validations:
                                - message: set one of contents and contentsFrom
                                  rule: '!has(self.contents)||!has(self.contentsFrom)'
                              maxItems: 128
                              type: array
                            network:
                              properties:
                                cni:
                                  properties:
                                    flannel:
                                      properties:
                                        extraArgs:
                                          items:
                                            maxLength: 1024
                                            type: string
                                          maxItems: 128
                                          type: array
                                        kubeNetworkPoliciesEnabled:
                                          type: boolean
                                      type: object
                                    name:
                                      maxLength: 1024
                                      type: string
                                    urls:
                                      items:
                                        maxLength: 1024
                                        type: string
                                      maxItems: 128
                                      type: array
                                  type: object
                                dnsDomain:
                                  maxLength: 1024
                                  type: string
                                podSubnets:
                                  items:
                                    maxLength: 1024
                                    type: string
                                  maxItems: 128
                                  type: array
                                serviceSubnets:
                                  items:
                                    maxLength: 1024
                                    type: string
                                  maxItems: 128
                                  type: array
                              type: object
                            proxy:
                              properties:
                                disabled:
                                  type: boolean
                                extraArgs:
                                  additionalProperties:
                                    items:
                                      maxLength: 4096
                                      type: string
                                    maxItems: 128
                                    type: array
                                  maxProperties: 256
                                  type: object
                                image:
                                  maxLength: 1024
                                  type: string
                                mode:
                                  maxLength: 1024
                                  type: string
                              type: object
                            scheduler:
                              properties:
                                config:
                                  properties:
                                    apiVersion:
                                      enum:
                                      - kubescheduler.config.k8s.io/v1
                                      type: string
                                    clientConnection:
                                      properties:
                                        acceptContentTypes:
                                          type: string
                                        burst:
                                          format: int32
                                          type: integer
                                        contentType:
                                          type: string
                                        kubeconfig:
                                          type: string
                                        qps:
                                          pattern: ^-?(0|[1-9][0-9]*)(\.[0-9]+)?([eE][+-]?[0-9]+)?$
                                          x-kubernetes-int-or-string: true
                                      type: object
                                    delayCacheUntilActive:
                                      type: boolean
                                    enableContentionProfiling:
                                      type: boolean
                                    enableProfiling:
                                      type: boolean
                                    extenders:
                                      items:
                                        properties:
                                          bindVerb:
                                            type: string
                                          enableHTTPS:
                                            type: boolean
                                          filterVerb:
                                            type: string
                                          httpTimeout:
                                            maxLength: 64
                                            pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                                            type: string
                                          ignorable:
                                            type: boolean
                                          managedResources:
                                            items:
                                              properties:
                                                ignoredByScheduler:
                                                  type: boolean
                                                name:
                                                  type: string
                                              type: object
                                            type: array
                                          nodeCacheCapable:
                                            type: boolean
                                          preemptVerb:
                                            type: string
                                          prioritizeVerb:
                                            type: string
                                          tlsConfig:
                                            properties:
                                              caData:
                                                format: byte
                                                type: string
                                              caFile:
                                                type: string
                                              certData:
                                                format: byte
                                                type: string
                                              certFile:
                                                type: string
                                              insecure:
                                                type: boolean
                                              keyData:
                                                description: 'Rejected: a credential;
                                                  use keyDataSecretRef, or keyFile.'
                                                type: string
                                                x-kubernetes-validations:
                                                - message: a credential; use keyDataSecretRef,
                                                    or keyFile
                                                  reason: FieldValueForbidden
                                                  rule: "false"
                                              keyDataSecretRef:
                                                properties:
                                                  key:
                                                    maxLength: 253
                                                    pattern: ^[-._a-zA-Z0-9]+$
                                                    type: string
                                                  name:
                                                    maxLength: 253
                                                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                                    type: string
                                                required:
                                                - key
                                                - name
                                                type: object
                                              keyFile:
                                                type: string
                                              serverName:
                                                type: string
                                            type: object
                                          urlPrefix:
                                            maxLength: 1024
                                            minLength: 1
                                            type: string
                                            x-kubernetes-validations:
                                            - message: the URL must not contain credentials;
                                                write any other @ as %40
                                              reason: FieldValueForbidden
                                              rule: '!self.contains(''@'')'
                                          weight:
                                            type: integer
                                        type: object
                                      maxItems: 16
                                      type: array
                                    kind:
                                      enum:
                                      - KubeSchedulerConfiguration
                                      type: string
                                    leaderElection:
                                      properties:
                                        leaderElect:
                                          type: boolean
                                        leaseDuration:
                                          maxLength: 64
                                          pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                                          type: string
                                        renewDeadline:
                                          maxLength: 64
                                          pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                                          type: string
                                        resourceLock:
                                          type: string
                                        resourceName:
                                          type: string
                                        resourceNamespace:
                                          type: string
                                        retryPeriod:
                                          maxLength: 64
                                          pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                                          type: string
                                      type: object
                                    parallelism:
                                      format: int32
                                      type: integer
                                    percentageOfNodesToScore:
                                      format: int32
                                      type: integer
                                    podInitialBackoffSeconds:
                                      type: integer
                                    podMaxBackoffSeconds:
                                      type: integer
                                    profiles:
                                      items:
                                        properties:
                                          percentageOfNodesToScore:
                                            format: int32
                                            type: integer
                                          pluginConfig:
                                            items:
                                              properties:
                                                args:
                                                  properties:
                                                    addedAffinity:
                                                      properties:
                                                        preferredDuringSchedulingIgnoredDuringExecution:
                                                          items:
                                                            properties:
                                                              preference:
                                                                properties:
                                                                  matchExpressions:
                                                                    items:
                                                                      properties:
                                                                        key:
                                                                          type: string
                                                                        operator:
                                                                          enum:
                                                                          - In
                                                                          - NotIn
                                                                          - Exists
                                                                          - DoesNotExist
                                                                          - Gt
                                                                          - Lt
                                                                          type: string
                                                                        values:
                                                                          items:
                                                                            type: string
                                                                          type: array
                                                                      type: object
                                                                    type: array
                                                                  matchFields:
                                                                    items:
                                                                      properties:
                                                                        key:
                                                                          type: string
                                                                        operator:
                                                                          enum:
                                                                          - In
                                                                          - NotIn
                                                                          - Exists
                                                                          - DoesNotExist
                                                                          - Gt
                                                                          - Lt
                                                                          type: string
                                                                        values:
                                                                          items:
                                                                            type: string
                                                                          type: array
                                                                      type: object
                                                                    type: array
                                                                type: object
                                                              weight:
                                                                format: int32
                                                                type: integer
                                                            type: object
                                                          type: array
                                                        requiredDuringSchedulingIgnoredDuringExecution:
                                                          properties:
                                                            nodeSelectorTerms:
                                                              items:
                                                                properties:
                                                                  matchExpressions:
                                                                    items:
                                                                      properties:
                                                                        key:
                                                                          type: string
                                                                        operator:
                                                                          enum:
                                                                          - In
                                                                          - NotIn
                                                                          - Exists
                                                                          - DoesNotExist
                                                                          - Gt
                                                                          - Lt
                                                                          type: string
                                                                        values:
                                                                          items:
                                                                            type: string
                                                                          type: array
                                                                      type: object
                                                                    type: array
                                                                  matchFields:
                                                                    items:
                                                                      properties:
                                                                        key:
                                                                          type: string
                                                                        operator:
                                                                          enum:
                                                                          - In
                                                                          - NotIn
                                                                          - Exists
                                                                          - DoesNotExist
                                                                          - Gt
                                                                          - Lt
                                                                          type: string
                                                                        values:
                                                                          items:
                                                                            type: string
                                                                          type: array
                                                                      type: object
                                                                    type: array
                                                                type: object
                                                              type: array
                                                          type: object
                                                      type: object
                                                    apiVersion:
                                                      enum:
                                                      - kubescheduler.config.k8s.io/v1
                                                      type: string
                                                    bindTimeoutSeconds:
                                                      type: integer
                                                    bindingTimeout:
                                                      maxLength: 64
                                                      pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                                                      type: string
                                                    defaultConstraints:
                                                      items:
                                                        properties:
                                                          labelSelector:
                                                            properties:
                                                              matchExpressions:
                                                                items:
                                                                  properties:
                                                                    key:
                                                                      type: string
                                                                    operator:
                                                                      enum:
                                                                      - In
                                                                      - NotIn
                                                                      - Exists
                                                                      - DoesNotExist
                                                                      type: string
                                                                    values:
                                                                      items:
                                                                        type: string
                                                                      type: array
                                                                  type: object
                                                                type: array
                                                              matchLabels:
                                                                additionalProperties:
                                                                  type: string
                                                                type: object
                                                            type: object
                                                          matchLabelKeys:
                                                            items:
                                                              type: string
                                                            type: array
                                                          maxSkew:
                                                            format: int32
                                                            type: integer
                                                          minDomains:
                                                            format: int32
                                                            type: integer
                                                          nodeAffinityPolicy:
                                                            enum:
                                                            - Ignore
                                                            - Honor
                                                            type: string
                                                          nodeTaintsPolicy:
                                                            enum:
                                                            - Ignore
                                                            - Honor
                                                            type: string
                                                          topologyKey:
                                                            type: string
                                                          whenUnsatisfiable:
                                                            enum:
                                                            - DoNotSchedule
                                                            - ScheduleAnyway
                                                            type: string
                                                        type: object
                                                      type: array
                                                    defaultingType:
                                                      enum:
                                                      - System
                                                      - List
                                                      type: string
                                                    filterTimeout:
                                                      maxLength: 64
                                                      pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                                                      type: string
                                                    hardPodAffinityWeight:
                                                      format: int32
                                                      type: integer
                                                    ignorePreferredTermsOfExistingPods:
                                                      type: boolean
                                                    ignoredResourceGroups:
                                                      items:
                                                        type: string
                                                      type: array
                                                    ignoredResources:
                                                      items:
                                                        type: string
                                                      type: array
                                                    kind:
                                                      enum:
                                                      - DefaultPreemptionArgs
                                                      - DynamicResourcesArgs
                                                      - InterPodAffinityArgs
                                                      - NodeAffinityArgs
                                                      - NodeResourcesBalancedAllocationArgs
                                                      - NodeResourcesFitArgs
                                                      - PodTopologySpreadArgs
                                                      - VolumeBindingArgs
                                                      type: string
                                                    minCandidateNodesAbsolute:
                                                      format: int32
                                                      type: integer
                                                    minCandidateNodesPercentage:
                                                      format: int32
                                                      type: integer
                                                    resources:
                                                      items:
                                                        properties:
                                                          name:
                                                            type: string
                                                          weight:
                                                            type: integer
                                                        type: object
                                                      type: array
                                                    scoringStrategy:
                                                      properties:
                                                        requestedToCapacityRatio:
                                                          properties:
                                                            shape:
                                                              items:
                                                                properties:
                                                                  score:
                                                                    format: int32
                                                                    type: integer
                                                                  utilization:
                                                                    format: int32
                                                                    type: integer
                                                                type: object
                                                              type: array
                                                          type: object
                                                        resources:
                                                          items:
                                                            properties:
                                                              name:
                                                                type: string
                                                              weight:
                                                                type: integer
                                                            type: object
                                                          type: array
                                                        type:
                                                          enum:
                                                          - LeastAllocated
                                                          - MostAllocated
                                                          - RequestedToCapacityRatio
                                                          type: string
                                                      type: object
                                                    shape:
                                                      items:
                                                        properties:
                                                          score:
                                                            format: int32
                                                            type: integer
                                                          utilization:
                                                            format: int32
                                                            type: integer
                                                        type: object
                                                      type: array
                                                  type: object
                                                name:
                                                  maxLength: 63
                                                  type: string
                                              type: object
                                              x-kubernetes-validations:
                                              - message: 'args: supported for in-tree
                                                  plugins only, and must match the
                                                  plugin'
                                                reason: FieldValueForbidden
                                                rule: '!has(self.args)||has(self.name)&&self.name
                                                  in [''DefaultPreemption'',''DynamicResources'',''InterPodAffinity'',''NodeAffinity'',''NodeResourcesBalancedAllocation'',''NodeResourcesFit'',''PodTopologySpread'',''VolumeBinding'']&&[self.name].all(n,[self.args].all(c,(n
                                                  in [''DefaultPreemption'']||!(has(c.minCandidateNodesPercentage)||has(c.minCandidateNodesAbsolute)||has(c.kind)&&c.kind==''DefaultPreemptionArgs''))&&(n
                                                  in [''DynamicResources'']||!(has(c.filterTimeout)||has(c.bindingTimeout)||has(c.kind)&&c.kind==''DynamicResourcesArgs''))&&(n
                                                  in [''InterPodAffinity'']||!(has(c.hardPodAffinityWeight)||has(c.ignorePreferredTermsOfExistingPods)||has(c.kind)&&c.kind==''InterPodAffinityArgs''))&&(n
                                                  in [''NodeAffinity'']||!(has(c.addedAffinity)||has(c.kind)&&c.kind==''NodeAffinityArgs''))&&(n
                                                  in [''NodeResourcesBalancedAllocation'']||!(has(c.resources)||has(c.kind)&&c.kind==''NodeResourcesBalancedAllocationArgs''))&&(n
                                                  in [''NodeResourcesFit'']||!(has(c.ignoredResources)||has(c.ignoredResourceGroups)||has(c.scoringStrategy)||has(c.kind)&&c.kind==''NodeResourcesFitArgs''))&&(n
                                                  in [''PodTopologySpread'']||!(has(c.defaultConstraints)||has(c.defaultingType)||has(c.kind)&&c.kind==''PodTopologySpreadArgs''))&&(n
                                                  in [''VolumeBinding'']||!(has(c.bindTimeoutSeconds)||has(c.shape)||has(c.kind)&&c.kind==''VolumeBindingArgs''))))'
                                            maxItems: 16
                                            type: array
                                          plugins:
                                            properties:
                                              bind:
                                                properties:
                                                  disabled:
                                                    items:
                                                      properties:
                                                        name:
                                                          type: string
                                                        weight:
                                                          format: int32
                                                          type: integer
                                                      type: object
                                                    type: array
                                                  enabled:
                                                    items:
                                                      properties:
                                                        name:
                                                          type: string
                                                        weight:
                                                          format: int32
                                                          type: integer
                                                      type: object
                                                    type: array
                                                type: object
                                              filter:
                                                properties:
                                                  disabled:
                                                    items:
                                                      properties:
                                                        name:
                                                          type: string
                                                        weight:
                                                          format: int32
                                                          type: integer
                                                      type: object
                                                    type: array
                                                  enabled:
                                                    items:
                                                      properties:
                                                        name:
                                                          type: string
                                                        weight:
                                                          format: int32
                                                          type: integer
                                                      type: object
                                                    type: array
                                                type: object
                                              multiPoint:
                                                properties:
                                                  disabled:
                                                    items:
                                                      properties:
                                                        name:
                                                          type: string
                                                        weight:
                                                          format: int32
                                                          type: integer
                                                      type: object
                                                    type: array
                                                  enabled:
                                                    items:
                                                      properties:
                                                        name:
                                                          type: string
                                                        weight:
                                                          format: int32
                                                          type: integer
                                                      type: object
                                                    type: array
                                                type: object
                                              permit:
                                                properties:
                                                  disabled:
                                                    items:
                                                      properties:
                                                        name:
                                                          type: string
                                                        weight:
                                                          format: int32
                                                          type: integer
                                                      type: object
                                                    type: array
                                                  enabled:
                                                    items:
                                                      properties:
                                                        name:
                                                          type: string
                                                        weight:
                                                          format: int32
                                                          type: integer
                                                      type: object
                                                    type: array
                                                type: object
                                              placementGenerate:
                                                properties:
                                                  disabled:
                                                    items:
                                                      properties:
                                                        name:
                                                          type: string
                                                        weight:
                                                          format: int32
                                                          type: integer
                                                      type: object
                                                    type: array
                                                  enabled:
                                                    items:
                                                      properties:
                                                        name:
                                                          type: string
                                                        weight:
                                                          format: int32
                                                          type: integer
                                                      type: object
                                                    type: array
                                                type: object
                                              placementScore:
                                                properties:
                                                  disabled:
                                                    items:
                                                      properties:
                                                        name:
                                                          type: string
                                                        weight:
                                                          format: int32
                                                          type: integer
                                                      type: object
                                                    type: array
                                                  enabled:
                                                    items:
                                                      properties:
                                                        name:
                                                          type: string
                                                        weight:
                                                          format: int32
                                                          type: integer
                                                      type: object
                                                    type: array
                                                type: object
                                              postBind:
                                                properties:
                                                  disabled:
                                                    items:
                                                      properties:
                                                        name:
                                                          type: string
                                                        weight:
                                                          format: int32
                                                          type: integer
                                                      type: object
                                                    type: array
                                                  enabled:
                                                    items:
                                                      properties:
                                                        name:
                                                          type: string
                                                        weight:
                                                          format: int32
                                                          type: integer
                                                      type: object
                                                    type: array
                                                type: object
                                              postFilter:
                                                properties:
                                                  disabled:
                                                    items:
                                                      properties:
                                                        name:
                                                          type: string
                                                        weight:
                                                          format: int32
                                                          type: integer
                                                      type: object
                                                    type: array
                                                  enabled:
                                                    items:
                                                      properties:
                                                        name:
                                                          type: string
                                                        weight:
                                                          format: int32
                                                          type: integer
                                                      type: object
                                                    type: array
                                                type: object
                                              preBind:
                                                properties:
                                                  disabled:
                                                    items:
                                                      properties:
                                                        name:
                                                          type: string
                                                        weight:
                                                          format: int32
                                                          type: integer
                                                      type: object
                                                    type: array
                                                  enabled:
                                                    items:
                                                      properties:
                                                        name:
                                                          type: string
                                                        weight:
                                                          format: int32
                                                          type: integer
                                                      type: object
                                                    type: array
                                                type: object
                                              preEnqueue:
                                                properties:
                                                  disabled:
                                                    items:
                                                      properties:
                                                        name:
                                                          type: string
                                                        weight:
                                                          format: int32
                                                          type: integer
                                                      type: object
                                                    type: array
                                                  enabled:
                                                    items:
                                                      properties:
                                                        name:
                                                          type: string
                                                        weight:
                                                          format: int32
                                                          type: integer
                                                      type: object
                                                    type: array
                                                type: object
                                              preFilter:
                                                properties:
                                                  disabled:
                                                    items:
                                                      properties:
                                                        name:
                                                          type: string
                                                        weight:
                                                          format: int32
                                                          type: integer
                                                      type: object
                                                    type: array
                                                  enabled:
                                                    items:
                                                      properties:
                                                        name:
                                                          type: string
                                                        weight:
                                                          format: int32
                                                          type: integer
                                                      type: object
                                                    type: array
                                                type: object
                                              preScore:
                                                properties:
                                                  disabled:
                                                    items:
                                                      properties:
                                                        name:
                                                          type: string
                                                        weight:
                                                          format: int32
                                                          type: integer
                                                      type: object
                                                    type: array
                                                  enabled:
                                                    items:
                                                      properties:
                                                        name:
                                                          type: string
                                                        weight:
                                                          format: int32
                                                          type: integer
                                                      type: object
                                                    type: array
                                                type: object
                                              queueSort:
                                                properties:
                                                  disabled:
                                                    items:
                                                      properties:
                                                        name:
                                                          type: string
                                                        weight:
                                                          format: int32
                                                          type: integer
                                                      type: object
                                                    type: array
                                                  enabled:
                                                    items:
                                                      properties:
                                                        name:
                                                          type: string
                                                        weight:
                                                          format: int32
                                                          type: integer
                                                      type: object
                                                    type: array
                                                type: object
                                              reserve:
                                                properties:
                                                  disabled:
                                                    items:
                                                      properties:
                                                        name:
                                                          type: string
                                                        weight:
                                                          format: int32
                                                          type: integer
                                                      type: object
                                                    type: array
                                                  enabled:
                                                    items:
                                                      properties:
                                                        name:
                                                          type: string
                                                        weight:
                                                          format: int32
                                                          type: integer
                                                      type: object
                                                    type: array
                                                type: object
                                              score:
                                                properties:
                                                  disabled:
                                                    items:
                                                      properties:
                                                        name:
                                                          type: string
                                                        weight:
                                                          format: int32
                                                          type: integer
                                                      type: object
                                                    type: array
                                                  enabled:
                                                    items:
                                                      properties:
                                                        name:
                                                          type: string
                                                        weight:
                                                          format: int32
                                                          type: integer
                                                      type: object
                                                    type: array
                                                type: object
                                            type: object
                                          schedulerName:
                                            type: string
                                        type: object
                                      maxItems: 8
                                      type: array
                                  type: object
                                env:
                                  additionalProperties:
                                    type: string
                                  maxProperties: 256
                                  type: object
                                envFrom:
                                  additionalProperties:
                                    properties:
                                      configMapKeyRef:
                                        properties:
                                          key:
                                            maxLength: 253
                                            pattern: ^[-._a-zA-Z0-9]+$
                                            type: string
                                          name:
                                            maxLength: 253
                                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                            type: string
                                        required:
                                        - key
                                        - name
                                        type: object
                                      secretKeyRef:
                                        properties:
                                          key:
                                            maxLength: 253
                                            pattern: ^[-._a-zA-Z0-9]+$
                                            type: string
                                          name:
                                            maxLength: 253
                                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                            type: string
                                        required:
                                        - key
                                        - name
                                        type: object
                                    type: object
                                    x-kubernetes-validations:
                                    - message: set exactly one of secretKeyRef and
                                        configMapKeyRef
                                      rule: has(self.secretKeyRef)!=has(self.configMapKeyRef)
                                  maxProperties: 64
                                  type: object
                                extraArgs:
                                  additionalProperties:
                                    items:
                                      maxLength: 4096
                                      type: string
                                    maxItems: 128
                                    type: array
                                  maxProperties: 256
                                  type: object
                                extraVolumes:
                                  items:
                                    properties:
                                      hostPath:
                                        maxLength: 1024
                                        type: string
                                      mountPath:
                                        maxLength: 1024
                                        type: string
                                      readonly:
                                        type: boolean
                                    type: object
                                  maxItems: 128
                                  type: array
                                image:
                                  maxLength: 1024
                                  type: string
                                resources:
                                  properties:
                                    limits:
                                      additionalProperties:
                                        pattern: ^[+-]?([0-9]+\.?[0-9]*|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]+)?$
                                        x-kubernetes-int-or-string: true
                                      maxProperties: 256
                                      type: object
                                    requests:
                                      additionalProperties:
                                        pattern: ^[+-]?([0-9]+\.?[0-9]*|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]+)?$
                                        x-kubernetes-int-or-string: true
                                      maxProperties: 256
                                      type: object
                                  type: object
                              type: object
                            secret:
                              description: 'Rejected: cluster secret; it comes from
                                the secrets bundle.'
                              type: string
                              x-kubernetes-validations:
                              - message: cluster secret; it comes from the secrets
                                  bundle
                                reason: FieldValueForbidden
                                rule: "false"
                            secretboxEncryptionSecret:
                              description: 'Rejected: cluster secret; it comes from
                                the secrets bundle.'
                              type: string
                              x-kubernetes-validations:
                              - message: cluster secret; it comes from the secrets
                                  bundle
                                reason: FieldValueForbidden
                                rule: "false"
                            serviceAccount:
                              description: 'Rejected: cluster secret; it comes from
                                the secrets bundle.'
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                              x-kubernetes-validations:
                              - message: cluster secret; it comes from the secrets
                                  bundle
                                reason: FieldValueForbidden
                                rule: "false"
                            token:
                              description: 'Rejected: cluster secret; it comes from
                                the secrets bundle.'
                              type: string
                              x-kubernetes-validations:
                              - message: cluster secret; it comes from the secrets
                                  bundle
                                reason: FieldValueForbidden
                                rule: "false"
                          type: object
                        debug:
                          type: boolean
                        machine:
                          properties:
                            acceptedCAs:
                              description: 'Rejected: trust root; use TalosClusterConfig.spec.acceptedCAsSecretRef.'
                              items:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              type: array
                              x-kubernetes-validations:
                              - message: trust root; use TalosClusterConfig.spec.acceptedCAsSecretRef
                                reason: FieldValueForbidden
                                rule: "false"
                            baseRuntimeSpecOverrides:
                              properties:
                                annotations:
                                  additionalProperties:
                                    type: string
                                  type: object
                                domainname:
                                  type: string
                                freebsd:
                                  description: 'Rejected: Talos runs Linux containers.'
                                  type: object
                                  x-kubernetes-preserve-unknown-fields: true
                                  x-kubernetes-validations:
                                  - message: Talos runs Linux containers
                                    reason: FieldValueForbidden
                                    rule: "false"
                                hooks:
                                  properties:
                                    createContainer:
                                      items:
                                        properties:
                                          args:
                                            items:
                                              type: string
                                            type: array
                                          env:
                                            items:
                                              type: string
                                            type: array
                                          path:
                                            type: string
                                          timeout:
                                            type: integer
                                        type: object
                                      type: array
                                    createRuntime:
                                      items:
                                        properties:
                                          args:
                                            items:
                                              type: string
                                            type: array
                                          env:
                                            items:
                                              type: string
                                            type: array
                                          path:
                                            type: string
                                          timeout:
                                            type: integer
                                        type: object
                                      type: array
                                    poststart:
                                      items:
                                        properties:
                                          args:
                                            items:
                                              type: string
                                            type: array
                                          env:
                                            items:
                                              type: string
                                            type: array
                                          path:
                                            type: string
                                          timeout:
                                            type: integer
                                        type: object
                                      type: array
                                    poststop:
                                      items:
                                        properties:
                                          args:
                                            items:
                                              type: string
                                            type: array
                                          env:
                                            items:
                                              type: string
                                            type: array
                                          path:
                                            type: string
                                          timeout:
                                            type: integer
                                        type: object
                                      type: array
                                    prestart:
                                      items:
                                        properties:
                                          args:
                                            items:
                                              type: string
                                            type: array
                                          env:
                                            items:
                                              type: string
                                            type: array
                                          path:
                                            type: string
                                          timeout:
                                            type: integer
                                        type: object
                                      type: array
                                    startContainer:
                                      items:
                                        properties:
                                          args:
                                            items:
                                              type: string
                                            type: array
                                          env:
                                            items:
                                              type: string
                                            type: array
                                          path:
                                            type: string
                                          timeout:
                                            type: integer
                                        type: object
                                      type: array
                                  type: object
                                hostname:
                                  type: string
                                linux:
                                  properties:
                                    cgroupsPath:
                                      type: string
                                    devices:
                                      items:
                                        properties:
                                          fileMode:
                                            maximum: 4294967295
                                            minimum: 0
                                            type: integer
                                          gid:
                                            maximum: 4294967295
                                            minimum: 0
                                            type: integer
                                          major:
                                            type: integer
                                          minor:
                                            type: integer
                                          path:
                                            type: string
                                          type:
                                            type: string
                                          uid:
                                            maximum: 4294967295
                                            minimum: 0
                                            type: integer
                                        type: object
                                      type: array
                                    gidMappings:
                                      items:
                                        properties:
                                          containerID:
                                            maximum: 4294967295
                                            minimum: 0
                                            type: integer
                                          hostID:
                                            maximum: 4294967295
                                            minimum: 0
                                            type: integer
                                          size:
                                            maximum: 4294967295
                                            minimum: 0
                                            type: integer
                                        type: object
                                      type: array
                                    intelRdt:
                                      properties:
                                        closID:
                                          type: string
                                        enableMonitoring:
                                          type: boolean
                                        l3CacheSchema:
                                          type: string
                                        memBwSchema:
                                          type: string
                                        schemata:
                                          items:
                                            type: string
                                          type: array
                                      type: object
                                    maskedPaths:
                                      items:
                                        type: string
                                      type: array
                                    memoryPolicy:
                                      properties:
                                        flags:
                                          items:
                                            enum:
                                            - MPOL_F_NUMA_BALANCING
                                            - MPOL_F_RELATIVE_NODES
                                            - MPOL_F_STATIC_NODES
                                            type: string
                                          type: array
                                        mode:
                                          enum:
                                          - MPOL_DEFAULT
                                          - MPOL_BIND
                                          - MPOL_INTERLEAVE
                                          - MPOL_WEIGHTED_INTERLEAVE
                                          - MPOL_PREFERRED
                                          - MPOL_PREFERRED_MANY
                                          - MPOL_LOCAL
                                          type: string
                                        nodes:
                                          type: string
                                      type: object
                                    mountLabel:
                                      type: string
                                    namespaces:
                                      items:
                                        properties:
                                          path:
                                            type: string
                                          type:
                                            enum:
                                            - pid
                                            - network
                                            - mount
                                            - ipc
                                            - uts
                                            - user
                                            - cgroup
                                            - time
                                            type: string
                                        type: object
                                      type: array
                                    netDevices:
                                      additionalProperties:
                                        properties:
                                          name:
                                            type: string
                                        type: object
                                      type: object
                                    personality:
                                      properties:
                                        domain:
                                          enum:
                                          - LINUX
                                          - LINUX32
                                          type: string
                                        flags:
                                          items:
                                            type: string
                                          type: array
                                      type: object
                                    readonlyPaths:
                                      items:
                                        type: string
                                      type: array
                                    resources:
                                      properties:
                                        blockIO:
                                          properties:
                                            leafWeight:
                                              maximum: 65535
                                              minimum: 0
                                              type: integer
                                            throttleReadBpsDevice:
                                              items:
                                                properties:
                                                  major:
                                                    type: integer
                                                  minor:
                                                    type: integer
                                                  rate:
                                                    pattern: ^(0|[1-9][0-9]{0,19})$
                                                    x-kubernetes-int-or-string: true
                                                type: object
                                              type: array
                                            throttleReadIOPSDevice:
                                              items:
                                                properties:
                                                  major:
                                                    type: integer
                                                  minor:
                                                    type: integer
                                                  rate:
                                                    pattern: ^(0|[1-9][0-9]{0,19})$
                                                    x-kubernetes-int-or-string: true
                                                type: object
                                              type: array
                                            throttleWriteBpsDevice:
                                              items:
                                                properties:
                                                  major:
                                                    type: integer
                                                  minor:
                                                    type: integer
                                                  rate:
                                                    pattern: ^(0|[1-9][0-9]{0,19})$
                                                    x-kubernetes-int-or-string: true
                                                type: object
                                              type: array
                                            throttleWriteIOPSDevice:
                                              items:
                                                properties:
                                                  major:
                                                    type: integer
                                                  minor:
                                                    type: integer
                                                  rate:
                                                    pattern: ^(0|[1-9][0-9]{0,19})$
                                                    x-kubernetes-int-or-string: true
                                                type: object
                                              type: array
                                            weight:
                                              maximum: 65535
                                              minimum: 0
                                              type: integer
                                            weightDevice:
                                              items:
                                                properties:
                                                  leafWeight:
                                                    maximum: 65535
                                                    minimum: 0
                                                    type: integer
                                                  major:
                                                    type: integer
                                                  minor:
                                                    type: integer
                                                  weight:
                                                    maximum: 65535
                                                    minimum: 0
                                                    type: integer
                                                type: object
                                              type: array
                                          type: object
                                        cpu:
                                          properties:
                                            burst:
                                              pattern: ^(0|[1-9][0-9]{0,19})$
                                              x-kubernetes-int-or-string: true
                                            cpus:
                                              type: string
                                            idle:
                                              type: integer
                                            mems:
                                              type: string
                                            period:
                                              pattern: ^(0|[1-9][0-9]{0,19})$
                                              x-kubernetes-int-or-string: true
                                            quota:
                                              type: integer
                                            realtimePeriod:
                                              pattern: ^(0|[1-9][0-9]{0,19})$
                                              x-kubernetes-int-or-string: true
                                            realtimeRuntime:
                                              type: integer
                                            shares:
                                              pattern: ^(0|[1-9][0-9]{0,19})$
                                              x-kubernetes-int-or-string: true
                                          type: object
                                        devices:
                                          items:
                                            properties:
                                              access:
                                                type: string
                                              allow:
                                                type: boolean
                                              major:
                                                type: integer
                                              minor:
                                                type: integer
                                              type:
                                                type: string
                                            type: object
                                          type: array
                                        hugepageLimits:
                                          items:
                                            properties:
                                              limit:
                                                pattern: ^(0|[1-9][0-9]{0,19})$
                                                x-kubernetes-int-or-string: true
                                              pageSize:
                                                type: string
                                            type: object
                                          type: array
                                        memory:
                                          properties:
                                            checkBeforeUpdate:
                                              type: boolean
                                            disableOOMKiller:
                                              type: boolean
                                            kernel:
                                              type: integer
                                            kernelTCP:
                                              type: integer
                                            limit:
                                              type: integer
                                            reservation:
                                              type: integer
                                            swap:
                                              type: integer
                                            swappiness:
                                              pattern: ^(0|[1-9][0-9]{0,19})$
                                              x-kubernetes-int-or-string: true
                                            useHierarchy:
                                              type: boolean
                                          type: object
                                        network:
                                          properties:
                                            classID:
                                              maximum: 4294967295
                                              minimum: 0
                                              type: integer
                                            priorities:
                                              items:
                                                properties:
                                                  name:
                                                    type: string
                                                  priority:
                                                    maximum: 4294967295
                                                    minimum: 0
                                                    type: integer
                                                type: object
                                              type: array
                                          type: object
                                        pids:
                                          properties:
                                            limit:
                                              type: integer
                                          type: object
                                        rdma:
                                          additionalProperties:
                                            properties:
                                              hcaHandles:
                                                maximum: 4294967295
                                                minimum: 0
                                                type: integer
                                              hcaObjects:
                                                maximum: 4294967295
                                                minimum: 0
                                                type: integer
                                            type: object
                                          type: object
                                        unified:
                                          additionalProperties:
                                            type: string
                                          type: object
                                      type: object
                                    rootfsPropagation:
                                      type: string
                                    seccomp:
                                      properties:
                                        architectures:
                                          items:
                                            enum:
                                            - SCMP_ARCH_X86
                                            - SCMP_ARCH_X86_64
                                            - SCMP_ARCH_X32
                                            - SCMP_ARCH_ARM
                                            - SCMP_ARCH_AARCH64
                                            - SCMP_ARCH_MIPS
                                            - SCMP_ARCH_MIPS64
                                            - SCMP_ARCH_MIPS64N32
                                            - SCMP_ARCH_MIPSEL
                                            - SCMP_ARCH_MIPSEL64
                                            - SCMP_ARCH_MIPSEL64N32
                                            - SCMP_ARCH_PPC
                                            - SCMP_ARCH_PPC64
                                            - SCMP_ARCH_PPC64LE
                                            - SCMP_ARCH_S390
                                            - SCMP_ARCH_S390X
                                            - SCMP_ARCH_PARISC
                                            - SCMP_ARCH_PARISC64
                                            - SCMP_ARCH_RISCV64
                                            - SCMP_ARCH_LOONGARCH64
                                            - SCMP_ARCH_M68K
                                            - SCMP_ARCH_SH
                                            - SCMP_ARCH_SHEB
                                            type: string
                                          type: array
                                        defaultAction:
                                          enum:
                                          - SCMP_ACT_KILL
                                          - SCMP_ACT_KILL_PROCESS
                                          - SCMP_ACT_KILL_THREAD
                                          - SCMP_ACT_TRAP
                                          - SCMP_ACT_ERRNO
                                          - SCMP_ACT_TRACE
                                          - SCMP_ACT_ALLOW
                                          - SCMP_ACT_LOG
                                          - SCMP_ACT_NOTIFY
                                          type: string
                                        defaultErrnoRet:
                                          pattern: ^(0|[1-9][0-9]{0,19})$
                                          x-kubernetes-int-or-string: true
                                        flags:
                                          items:
                                            maxLength: 64
                                            type: string
                                          type: array
                                        listenerMetadata:
                                          type: string
                                        listenerPath:
                                          type: string
                                        syscalls:
                                          items:
                                            properties:
                                              action:
                                                enum:
                                                - SCMP_ACT_KILL
                                                - SCMP_ACT_KILL_PROCESS
                                                - SCMP_ACT_KILL_THREAD
                                                - SCMP_ACT_TRAP
                                                - SCMP_ACT_ERRNO
                                                - SCMP_ACT_TRACE
                                                - SCMP_ACT_ALLOW
                                                - SCMP_ACT_LOG
                                                - SCMP_ACT_NOTIFY
                                                type: string
                                              args:
                                                items:
                                                  properties:
                                                    index:
                                                      pattern: ^(0|[1-9][0-9]{0,19})$
                                                      x-kubernetes-int-or-string: true
                                                    op:
                                                      enum:
                                                      - SCMP_CMP_NE
                                                      - SCMP_CMP_LT
                                                      - SCMP_CMP_LE
                                                      - SCMP_CMP_EQ
                                                      - SCMP_CMP_GE
                                                      - SCMP_CMP_GT
                                                      - SCMP_CMP_MASKED_EQ
                                                      type: string
                                                    value:
                                                      pattern: ^(0|[1-9][0-9]{0,19})$
                                                      x-kubernetes-int-or-string: true
                                                    valueTwo:
                                                      pattern: ^(0|[1-9][0-9]{0,19})$
                                                      x-kubernetes-int-or-string: true
                                                  type: object
                                                type: array
                                              errnoRet:
                                                pattern: ^(0|[1-9][0-9]{0,19})$
                                                x-kubernetes-int-or-string: true
                                              names:
                                                items:
                                                  type: string
                                                maxItems: 1024
                                                type: array
                                            type: object
                                          maxItems: 1024
                                          type: array
                                      type: object
                                    sysctl:
                                      additionalProperties:
                                        type: string
                                      type: object
                                    timeOffsets:
                                      additionalProperties:
                                        properties:
                                          nanosecs:
                                            maximum: 4294967295
                                            minimum: 0
                                            type: integer
                                          secs:
                                            type: integer
                                        type: object
                                      type: object
                                    uidMappings:
                                      items:
                                        properties:
                                          containerID:
                                            maximum: 4294967295
                                            minimum: 0
                                            type: integer
                                          hostID:
                                            maximum: 4294967295
                                            minimum: 0
                                            type: integer
                                          size:
                                            maximum: 4294967295
                                            minimum: 0
                                            type: integer
                                        type: object
                                      type: array
                                  type: object
                                mounts:
                                  items:
                                    properties:
                                      destination:
                                        type: string
                                      gidMappings:
                                        items:
                                          properties:
                                            containerID:
                                              maximum: 4294967295
                                              minimum: 0
                                              type: integer
                                            hostID:
                                              maximum: 4294967295
                                              minimum: 0
                                              type: integer
                                            size:
                                              maximum: 4294967295
                                              minimum: 0
                                              type: integer
                                          type: object
                                        type: array
                                      options:
                                        items:
                                          type: string
                                        type: array
                                      source:
                                        type: string
                                      type:
                                        type: string
                                      uidMappings:
                                        items:
                                          properties:
                                            containerID:
                                              maximum: 4294967295
                                              minimum: 0
                                              type: integer
                                            hostID:
                                              maximum: 4294967295
                                              minimum: 0
                                              type: integer
                                            size:
                                              maximum: 4294967295
                                              minimum: 0
                                              type: integer
                                          type: object
                                        type: array
                                    type: object
                                  type: array
                                ociVersion:
                                  type: string
                                process:
                                  properties:
                                    apparmorProfile:
                                      type: string
                                    args:
                                      items:
                                        type: string
                                      type: array
                                    capabilities:
                                      properties:
                                        ambient:
                                          items:
                                            type: string
                                          type: array
                                        bounding:
                                          items:
                                            type: string
                                          type: array
                                        effective:
                                          items:
                                            type: string
                                          type: array
                                        inheritable:
                                          items:
                                            type: string
                                          type: array
                                        permitted:
                                          items:
                                            type: string
                                          type: array
                                      type: object
                                    commandLine:
                                      description: 'Rejected: for Windows only.'
                                      type: string
                                      x-kubernetes-validations:
                                      - message: for Windows only
                                        reason: FieldValueForbidden
                                        rule: "false"
                                    consoleSize:
                                      properties:
                                        height:
                                          pattern: ^(0|[1-9][0-9]{0,19})$
                                          x-kubernetes-int-or-string: true
                                        width:
                                          pattern: ^(0|[1-9][0-9]{0,19})$
                                          x-kubernetes-int-or-string: true
                                      type: object
                                    cwd:
                                      type: string
                                    env:
                                      items:
                                        type: string
                                      type: array
                                    execCPUAffinity:
                                      properties:
                                        final:
                                          type: string
                                        initial:
                                          type: string
                                      type: object
                                    ioPriority:
                                      properties:
                                        class:
                                          enum:
                                          - IOPRIO_CLASS_RT
                                          - IOPRIO_CLASS_BE
                                          - IOPRIO_CLASS_IDLE
                                          type: string
                                        priority:
                                          type: integer
                                      type: object
                                    noNewPrivileges:
                                      type: boolean
                                    oomScoreAdj:
                                      type: integer
                                    rlimits:
                                      items:
                                        properties:
                                          hard:
                                            pattern: ^(0|[1-9][0-9]{0,19})$
                                            x-kubernetes-int-or-string: true
                                          soft:
                                            pattern: ^(0|[1-9][0-9]{0,19})$
                                            x-kubernetes-int-or-string: true
                                          type:
                                            type: string
                                        type: object
                                      type: array
                                    scheduler:
                                      properties:
                                        deadline:
                                          pattern: ^(0|[1-9][0-9]{0,19})$
                                          x-kubernetes-int-or-string: true
                                        flags:
                                          items:
                                            enum:
                                            - SCHED_FLAG_RESET_ON_FORK
                                            - SCHED_FLAG_RECLAIM
                                            - SCHED_FLAG_DL_OVERRUN
                                            - SCHED_FLAG_KEEP_POLICY
                                            - SCHED_FLAG_KEEP_PARAMS
                                            - SCHED_FLAG_UTIL_CLAMP_MIN
                                            - SCHED_FLAG_UTIL_CLAMP_MAX
                                            type: string
                                          type: array
                                        nice:
                                          format: int32
                                          type: integer
                                        period:
                                          pattern: ^(0|[1-9][0-9]{0,19})$
                                          x-kubernetes-int-or-string: true
                                        policy:
                                          enum:
                                          - SCHED_OTHER
                                          - SCHED_FIFO
                                          - SCHED_RR
                                          - SCHED_BATCH
                                          - SCHED_ISO
                                          - SCHED_IDLE
                                          - SCHED_DEADLINE
                                          type: string
                                        priority:
                                          format: int32
                                          type: integer
                                        runtime:
                                          pattern: ^(0|[1-9][0-9]{0,19})$
                                          x-kubernetes-int-or-string: true
                                      type: object
                                    selinuxLabel:
                                      type: string
                                    terminal:
                                      type: boolean
                                    user:
                                      properties:
                                        additionalGids:
                                          items:
                                            maximum: 4294967295
                                            minimum: 0
                                            type: integer
                                          type: array
                                        gid:
                                          maximum: 4294967295
                                          minimum: 0
                                          type: integer
                                        uid:
                                          maximum: 4294967295
                                          minimum: 0
                                          type: integer
                                        umask:
                                          maximum: 4294967295
                                          minimum: 0
                                          type: integer
                                        username:
                                          description: 'Rejected: for Windows only.'
                                          type: string
                                          x-kubernetes-validations:
                                          - message: for Windows only
                                            reason: FieldValueForbidden
                                            rule: "false"
                                      type: object
                                  type: object
                                root:
                                  properties:
                                    path:
                                      type: string
                                    readonly:
                                      type: boolean
                                  type: object
                                solaris:
                                  description: 'Rejected: Talos runs Linux containers.'
                                  type: object
                                  x-kubernetes-preserve-unknown-fields: true
                                  x-kubernetes-validations:
                                  - message: Talos runs Linux containers
                                    reason: FieldValueForbidden
                                    rule: "false"
                                vm:
                                  description: 'Rejected: Talos runs Linux containers.'
                                  type: object
                                  x-kubernetes-preserve-unknown-fields: true
                                  x-kubernetes-validations:
                                  - message: Talos runs Linux containers
                                    reason: FieldValueForbidden
                                    rule: "false"
                                windows:
                                  description: 'Rejected: Talos runs Linux containers.'
                                  type: object
                                  x-kubernetes-preserve-unknown-fields: true
                                  x-kubernetes-validations:
                                  - message: Talos runs Linux containers
                                    reason: FieldValueForbidden
                                    rule: "false"
                                zos:
                                  description: 'Rejected: Talos runs Linux containers.'
                                  type: object
                                  x-kubernetes-preserve-unknown-fields: true
                                  x-kubernetes-validations:
                                  - message: Talos runs Linux containers
                                    reason: FieldValueForbidden
                                    rule: "false"
                              type: object
                            ca:
                              description: 'Rejected: cluster secret; it comes from
                                the secrets bundle.'
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                              x-kubernetes-validations:
                              - message: cluster secret; it comes from the secrets
                                  bundle
                                reason: FieldValueForbidden
                                rule: "false"
                            certSANs:
                              items:
                                maxLength: 1024
                                type: string
                              maxItems: 128
                              type: array
                            controlPlane:
                              properties:
                                controllerManager:
                                  properties:
                                    disabled:
                                      type: boolean
                                  type: object
                                scheduler:
                                  properties:
                                    disabled:
                                      type: boolean
                                  type: object
                              type: object
                            disks:
                              items:
                                properties:
                                  device:
                                    maxLength: 1024
                                    type: string
                                  partitions:
                                    items:
                                      properties:
                                        mountpoint:
                                          maxLength: 1024
                                          type: string
                                        size:
                                          maxLength: 32
                                          pattern: ^[0-9]+(\.[0-9]+)? ?([kKMGTPE]i?)?B?$
                                          type: string
                                      type: object
                                    maxItems: 128
                                    type: array
                                type: object
                              maxItems: 128
                              type: array
                            env:
                              additionalProperties:
                                type: string
                              maxProperties: 256
                              type: object
                            envFrom:
                              additionalProperties:
                                properties:
                                  configMapKeyRef:
                                    properties:
                                      key:
                                        maxLength: 253
                                        pattern: ^[-._a-zA-Z0-9]+$
                                        type: string
                                      name:
                                        maxLength: 253
                                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                        type: string
                                    required:
                                    - key
                                    - name
                                    type: object
                                  secretKeyRef:
                                    properties:
                                      key:
                                        maxLength: 253
                                        pattern: ^[-._a-zA-Z0-9]+$
                                        type: string
                                      name:
                                        maxLength: 253
                                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                        type: string
                                    required:
                                    - key
                                    - name
                                    type: object
                                type: object
                                x-kubernetes-validations:
                                - message: set exactly one of secretKeyRef and configMapKeyRef
                                  rule: has(self.secretKeyRef)!=has(self.configMapKeyRef)
                              maxProperties: 64
                              type: object
                            features:
                              properties:
                                apidCheckExtKeyUsage:
                                  type: boolean
                                diskQuotaSupport:
                                  type: boolean
                                hostDNS:
                                  properties:
                                    enabled:
                                      type: boolean
                                    forwardKubeDNSToHost:
                                      type: boolean
                                    resolveMemberNames:
                                      type: boolean
                                  type: object
                                imageCache:
                                  properties:
                                    localEnabled:
                                      type: boolean
                                  type: object
                                kubePrism:
                                  properties:
                                    enabled:
                                      type: boolean
                                    port:
                                      type: integer
                                  type: object
                                kubernetesTalosAPIAccess:
                                  properties:
                                    allowedKubernetesNamespaces:
                                      items:
                                        maxLength: 1024
                                        type: string
                                      maxItems: 128
                                      type: array
                                    allowedRoles:
                                      items:
                                        maxLength: 1024
                                        type: string
                                      maxItems: 128
                                      type: array
                                    enabled:
                                      type: boolean
                                  type: object
                                nodeAddressSortAlgorithm:
                                  maxLength: 1024
                                  type: string
                                rbac:
                                  type: boolean
                                stableHostname:
                                  type: boolean
                              type: object
                            files:
                              items:
                                properties:
                                  content:
                                    maxLength: 262144
                                    type: string
                                  contentFrom:
                                    properties:
                                      configMapKeyRef:
                                        properties:
                                          key:
                                            maxLength: 253
                                            pattern: ^[-._a-zA-Z0-9]+$
                                            type: string
                                          name:
                                            maxLength: 253
                                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                            type: string
                                        required:
                                        - key
                                        - name
                                        type: object
                                      secretKeyRef:
                                        properties:
                                          key:
                                            maxLength: 253
                                            pattern: ^[-._a-zA-Z0-9]+$
                                            type: string
                                          name:
                                            maxLength: 253
                                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                            type: string
                                        required:
                                        - key
                                        - name
                                        type: object
                                    type: object
                                    x-kubernetes-validations:
                                    - message: set exactly one of secretKeyRef and
                                        configMapKeyRef
                                      rule: has(self.secretKeyRef)!=has(self.configMapKeyRef)
                                  op:
                                    maxLength: 1024
                                    type: string
                                  path:
                                    maxLength: 1024
                                    type: string
                                  permissions:
                                    maximum: 4095
                                    minimum: 0
                                    type: integer
                                type: object
                                x-kubernetes-validations:
                                - message: set one of content and contentFrom
                                  rule: '!has(self.content)||!has(self.contentFrom)'
                              maxItems: 128
                              type: array
                            install:
                              properties:
                                bootloader:
                                  type: boolean
                                disk:
                                  maxLength: 1024
                                  type: string
                                diskSelector:
                                  properties:
                                    busPath:
                                      maxLength: 1024
                                      type: string
                                    modalias:
                                      maxLength: 1024
                                      type: string
                                    model:
                                      maxLength: 1024
                                      type: string
                                    name:
                                      maxLength: 1024
                                      type: string
                                    serial:
                                      maxLength: 1024
                                      type: string
                                    size:
                                      maxLength: 32
                                      pattern: ^(>=|<=|>|<|==)? *[0-9]+(\.[0-9]+)?
                                        *([kKMGTPE]i?)?B?$
                                      type: string
                                    type:
                                      enum:
                                      - ssd
                                      - hdd
                                      - nvme
                                      - sd
                                      type: string
                                    uuid:
                                      maxLength: 1024
                                      type: string
                                    wwid:
                                      maxLength: 1024
                                      type: string
                                  type: object
                                extensions:
                                  items:
                                    properties:
                                      image:
                                        maxLength: 1024
                                        type: string
                                    type: object
                                  maxItems: 128
                                  type: array
                                extraKernelArgs:
                                  items:
                                    maxLength: 1024
                                    type: string
                                  maxItems: 128
                                  type: array
                                grubUseUKICmdline:
                                  type: boolean
                                image:
                                  maxLength: 1024
                                  type: string
                                legacyBIOSSupport:
                                  type: boolean
                                wipe:
                                  type: boolean
                              type: object
                            kernel:
                              properties:
                                modules:
                                  items:
                                    properties:
                                      name:
                                        maxLength: 1024
                                        type: string
                                      parameters:
                                        items:
                                          maxLength: 1024
                                          type: string
                                        maxItems: 128
                                        type: array
                                    type: object
                                  maxItems: 128
                                  type: array
                              type: object
                            kubelet:
                              properties:
                                clusterDNS:
                                  items:
                                    maxLength: 1024
                                    type: string
                                  maxItems: 128
                                  type: array
                                credentialProviderConfig:
                                  properties:
                                    apiVersion:
                                      enum:
                                      - kubelet.config.k8s.io/v1
                                      type: string
                                    kind:
                                      enum:
                                      - CredentialProviderConfig
                                      type: string
                                    providers:
                                      items:
                                        properties:
                                          apiVersion:
                                            type: string
                                          args:
                                            items:
                                              type: string
                                            type: array
                                          defaultCacheDuration:
                                            maxLength: 64
                                            pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                                            type: string
                                          env:
                                            items:
                                              properties:
                                                name:
                                                  type: string
                                                value:
                                                  type: string
                                                valueFrom:
                                                  properties:
                                                    configMapKeyRef:
                                                      properties:
                                                        key:
                                                          maxLength: 253
                                                          pattern: ^[-._a-zA-Z0-9]+$
                                                          type: string
                                                        name:
                                                          maxLength: 253
                                                          pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                                          type: string
                                                      required:
                                                      - key
                                                      - name
                                                      type: object
                                                    secretKeyRef:
                                                      properties:
                                                        key:
                                                          maxLength: 253
                                                          pattern: ^[-._a-zA-Z0-9]+$
                                                          type: string
                                                        name:
                                                          maxLength: 253
                                                          pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                                          type: string
                                                      required:
                                                      - key
                                                      - name
                                                      type: object
                                                  type: object
                                                  x-kubernetes-validations:
                                                  - message: set exactly one of secretKeyRef
                                                      and configMapKeyRef
                                                    rule: has(self.secretKeyRef)!=has(self.configMapKeyRef)
                                              type: object
                                              x-kubernetes-validations:
                                              - message: set one of value and valueFrom
                                                rule: '!has(self.value)||!has(self.valueFrom)'
                                            type: array
                                          matchImages:
                                            items:
                                              type: string
                                            type: array
                                          name:
                                            type: string
                                          tokenAttributes:
                                            properties:
                                              cacheType:
                                                enum:
                                                - Token
                                                - ServiceAccount
                                                type: string
                                              optionalServiceAccountAnnotationKeys:
                                                items:
                                                  type: string
                                                type: array
                                              requireServiceAccount:
                                                type: boolean
                                              requiredServiceAccountAnnotationKeys:
                                                items:
                                                  type: string
                                                type: array
                                              serviceAccountTokenAudience:
                                                type: string
                                            type: object
                                        type: object
                                      type: array
                                  required:
                                  - apiVersion
                                  - kind
                                  type: object
                                defaultRuntimeSeccompProfileEnabled:
                                  type: boolean
                                disableManifestsDirectory:
                                  type: boolean
                                extraArgs:
                                  additionalProperties:
                                    items:
                                      maxLength: 4096
                                      type: string
                                    maxItems: 128
                                    type: array
                                  maxProperties: 256
                                  type: object
                                extraConfig:
                                  properties:
                                    address:
                                      type: string
                                    allowedUnsafeSysctls:
                                      items:
                                        type: string
                                      type: array
                                    apiVersion:
                                      description: 'Rejected: Talos sets it; leave
                                        it out.'
                                      type: string
                                      x-kubernetes-validations:
                                      - message: Talos sets it; leave it out
                                        reason: FieldValueForbidden
                                        rule: "false"
                                    authentication:
                                      description: 'Rejected: Talos sets it.'
                                      type: object
                                      x-kubernetes-preserve-unknown-fields: true
                                      x-kubernetes-validations:
                                      - message: Talos sets it
                                        reason: FieldValueForbidden
                                        rule: "false"
                                    authorization:
                                      description: 'Rejected: Talos sets it.'
                                      type: object
                                      x-kubernetes-preserve-unknown-fields: true
                                      x-kubernetes-validations:
                                      - message: Talos sets it
                                        reason: FieldValueForbidden
                                        rule: "false"
                                    cgroupDriver:
                                      type: string
                                    cgroupRoot:
                                      description: 'Rejected: Talos sets it.'
                                      type: string
                                      x-kubernetes-validations:
                                      - message: Talos sets it
                                        reason: FieldValueForbidden
                                        rule: "false"
                                    cgroupsPerQOS:
                                      type: boolean
                                    clusterDNS:
                                      items:
                                        type: string
                                      type: array
                                    clusterDomain:
                                      type: string
                                    configMapAndSecretChangeDetectionStrategy:
                                      enum:
                                      - Get
                                      - Cache
                                      - Watch
                                      type: string
                                    containerLogMaxFiles:
                                      format: int32
                                      type: integer
                                    containerLogMaxSize:
                                      type: string
                                    containerLogMaxWorkers:
                                      format: int32
                                      type: integer
                                    containerLogMonitorInterval:
                                      maxLength: 64
                                      pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                                      type: string
                                    containerRuntimeEndpoint:
                                      type: string
                                    contentType:
                                      type: string
                                    cpuCFSQuota:
                                      type: boolean
                                    cpuCFSQuotaPeriod:
                                      maxLength: 64
                                      pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                                      type: string
                                    cpuManagerPolicy:
                                      type: string
                                    cpuManagerPolicyOptions:
                                      additionalProperties:
                                        type: string
                                      type: object
                                    cpuManagerReconcilePeriod:
                                      maxLength: 64
                                      pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                                      type: string
                                    crashLoopBackOff:
                                      properties:
                                        maxContainerRestartPeriod:
                                          maxLength: 64
                                          pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                                          type: string
                                      type: object
                                    enableContentionProfiling:
                                      type: boolean
                                    enableControllerAttachDetach:
                                      type: boolean
                                    enableDebugFlagsHandler:
                                      type: boolean
                                    enableDebuggingHandlers:
                                      type: boolean
                                    enableProfilingHandler:
                                      type: boolean
                                    enableServer:
                                      type: boolean
                                    enableSystemLogHandler:
                                      type: boolean
                                    enableSystemLogQuery:
                                      type: boolean
                                    enforceNodeAllocatable:
                                      items:
                                        type: string
                                      type: array
                                    eventBurst:
                                      format: int32
                                      type: integer
                                    eventRecordQPS:
                                      format: int32
                                      type: integer
                                    evictionHard:
                                      additionalProperties:
                                        type: string
                                      type: object
                                    evictionMaxPodGracePeriod:
                                      format: int32
                                      type: integer
                                    evictionMinimumReclaim:
                                      additionalProperties:
                                        type: string
                                      type: object
                                    evictionPressureTransitionPeriod:
                                      maxLength: 64
                                      pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                                      type: string
                                    evictionSoft:
                                      additionalProperties:
                                        type: string
                                      type: object
                                    evictionSoftGracePeriod:
                                      additionalProperties:
                                        type: string
                                      type: object
                                    failCgroupV1:
                                      type: boolean
                                    failSwapOn:
                                      type: boolean
                                    featureGates:
                                      additionalProperties:
                                        type: boolean
                                      type: object
                                    fileCheckFrequency:
                                      maxLength: 64
                                      pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                                      type: string
                                    hairpinMode:
                                      type: string
                                    healthzBindAddress:
                                      type: string
                                    healthzPort:
                                      format: int32
                                      type: integer
                                    httpCheckFrequency:
                                      maxLength: 64
                                      pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                                      type: string
                                    imageGCHighThresholdPercent:
                                      format: int32
                                      type: integer
                                    imageGCLowThresholdPercent:
                                      format: int32
                                      type: integer
                                    imageMaximumGCAge:
                                      maxLength: 64
                                      pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                                      type: string
                                    imageMinimumGCAge:
                                      maxLength: 64
                                      pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                                      type: string
                                    imagePullCredentialsVerificationPolicy:
                                      enum:
                                      - NeverVerify
                                      - NeverVerifyPreloadedImages
                                      - NeverVerifyAllowlistedImages
                                      - AlwaysVerify
                                      type: string
                                    imageServiceEndpoint:
                                      type: string
                                    iptablesDropBit:
                                      format: int32
                                      type: integer
                                    iptablesMasqueradeBit:
                                      format: int32
                                      type: integer
                                    kernelMemcgNotification:
                                      type: boolean
                                    kind:
                                      description: 'Rejected: Talos sets it; leave
                                        it out.'
                                      type: string
                                      x-kubernetes-validations:
                                      - message: Talos sets it; leave it out
                                        reason: FieldValueForbidden
                                        rule: "false"
                                    kubeAPIBurst:
                                      format: int32
                                      type: integer
                                    kubeAPIQPS:
                                      format: int32
                                      type: integer
                                    kubeReserved:
                                      additionalProperties:
                                        type: string
                                      type: object
                                    kubeReservedCgroup:
                                      type: string
                                    kubeletCgroups:
                                      description: 'Rejected: Talos sets it.'
                                      type: string
                                      x-kubernetes-validations:
                                      - message: Talos sets it
                                        reason: FieldValueForbidden
                                        rule: "false"
                                    localStorageCapacityIsolation:
                                      type: boolean
                                    logging:
                                      properties:
                                        flushFrequency:
                                          pattern: ^(0|[1-9][0-9]*|(\d+(\.\d+)?([num]?s|m|h))+)$
                                          x-kubernetes-int-or-string: true
                                        format:
                                          type: string
                                        options:
                                          properties:
                                            json:
                                              properties:
                                                infoBufferSize:
                                                  pattern: ^[+-]?([0-9]+\.?[0-9]*|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]+)?$
                                                  x-kubernetes-int-or-string: true
                                                splitStream:
                                                  type: boolean
                                              type: object
                                            text:
                                              properties:
                                                infoBufferSize:
                                                  pattern: ^[+-]?([0-9]+\.?[0-9]*|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]+)?$
                                                  x-kubernetes-int-or-string: true
                                                splitStream:
                                                  type: boolean
                                              type: object
                                          type: object
                                        verbosity:
                                          maximum: 4294967295
                                          minimum: 0
                                          type: integer
                                        vmodule:
                                          items:
                                            properties:
                                              filePattern:
                                                type: string
                                              verbosity:
                                                maximum: 4294967295
                                                minimum: 0
                                                type: integer
                                            type: object
                                          type: array
                                      type: object
                                    makeIPTablesUtilChains:
                                      type: boolean
                                    maxOpenFiles:
                                      type: integer
                                    maxParallelImagePulls:
                                      format: int32
                                      type: integer
                                    maxPods:
                                      format: int32
                                      type: integer
                                    memoryManagerPolicy:
                                      type: string
                                    memoryReservationPolicy:
                                      enum:
                                      - None
                                      - TieredReservation
                                      type: string
                                    memorySwap:
                                      properties:
                                        swapBehavior:
                                          type: string
                                      type: object
                                    memoryThrottlingFactor:
                                      pattern: ^-?(0|[1-9][0-9]*)(\.[0-9]+)?([eE][+-]?[0-9]+)?$
                                      x-kubernetes-int-or-string: true
                                    mergeDefaultEvictionSettings:
                                      type: boolean
                                    nodeLeaseDurationSeconds:
                                      format: int32
                                      type: integer
                                    nodeStatusMaxImages:
                                      format: int32
                                      type: integer
                                    nodeStatusReportFrequency:
                                      maxLength: 64
                                      pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                                      type: string
                                    nodeStatusUpdateFrequency:
                                      maxLength: 64
                                      pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                                      type: string
                                    oomScoreAdj:
                                      format: int32
                                      type: integer
                                    podCIDR:
                                      type: string
                                    podLogsDir:
                                      type: string
                                    podPidsLimit:
                                      type: integer
                                    podsPerCore:
                                      format: int32
                                      type: integer
                                    port:
                                      description: 'Rejected: Talos sets it.'
                                      type: integer
                                      x-kubernetes-validations:
                                      - message: Talos sets it
                                        reason: FieldValueForbidden
                                        rule: "false"
                                    preloadedImagesVerificationAllowlist:
                                      items:
                                        type: string
                                      type: array
                                    protectKernelDefaults:
                                      description: 'Rejected: Talos sets it.'
                                      type: boolean
                                      x-kubernetes-validations:
                                      - message: Talos sets it
                                        reason: FieldValueForbidden
                                        rule: "false"
                                    providerID:
                                      type: string
                                    qosReserved:
                                      additionalProperties:
                                        type: string
                                      type: object
                                    readOnlyPort:
                                      format: int32
                                      type: integer
                                    registerNode:
                                      type: boolean
                                    registerWithTaints:
                                      items:
                                        properties:
                                          effect:
                                            enum:
                                            - NoSchedule
                                            - PreferNoSchedule
                                            - NoExecute
                                            type: string
                                          key:
                                            type: string
                                          timeAdded:
                                            description: 'Rejected: Kubernetes sets
                                              it.'
                                            type: object
                                            x-kubernetes-preserve-unknown-fields: true
                                            x-kubernetes-validations:
                                            - message: Kubernetes sets it
                                              reason: FieldValueForbidden
                                              rule: "false"
                                          value:
                                            type: string
                                        type: object
                                      type: array
                                    registryBurst:
                                      format: int32
                                      type: integer
                                    registryPullQPS:
                                      format: int32
                                      type: integer
                                    reservedMemory:
                                      items:
                                        properties:
                                          limits:
                                            additionalProperties:
                                              pattern: ^[+-]?([0-9]+\.?[0-9]*|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]+)?$
                                              x-kubernetes-int-or-string: true
                                            type: object
                                          numaNode:
                                            format: int32
                                            type: integer
                                        type: object
                                      type: array
                                    reservedSystemCPUs:
                                      type: string
                                    resolvConf:
                                      description: 'Rejected: Talos sets it.'
                                      type: string
                                      x-kubernetes-validations:
                                      - message: Talos sets it
                                        reason: FieldValueForbidden
                                        rule: "false"
                                    rotateCertificates:
                                      description: 'Rejected: Talos sets it.'
                                      type: boolean
                                      x-kubernetes-validations:
                                      - message: Talos sets it
                                        reason: FieldValueForbidden
                                        rule: "false"
                                    runOnce:
                                      type: boolean
                                    runtimeRequestTimeout:
                                      maxLength: 64
                                      pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                                      type: string
                                    seccompDefault:
                                      description: 'Rejected: Talos sets it.'
                                      type: boolean
                                      x-kubernetes-validations:
                                      - message: Talos sets it
                                        reason: FieldValueForbidden
                                        rule: "false"
                                    serializeImagePulls:
                                      type: boolean
                                    serverTLSBootstrap:
                                      type: boolean
                                    showHiddenMetricsForVersion:
                                      type: string
                                    shutdownGracePeriod:
                                      maxLength: 64
                                      pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                                      type: string
                                    shutdownGracePeriodByPodPriority:
                                      items:
                                        properties:
                                          priority:
                                            format: int32
                                            type: integer
                                          shutdownGracePeriodSeconds:
                                            type: integer
                                        type: object
                                      type: array
                                    shutdownGracePeriodCriticalPods:
                                      maxLength: 64
                                      pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                                      type: string
                                    singleProcessOOMKill:
                                      type: boolean
                                    staticPodPath:
                                      description: 'Rejected: Talos sets it.'
                                      type: string
                                      x-kubernetes-validations:
                                      - message: Talos sets it
                                        reason: FieldValueForbidden
                                        rule: "false"
                                    staticPodURL:
                                      description: 'Rejected: Talos serves static
                                        pods there; use KubeStaticPodConfig.'
                                      type: string
                                      x-kubernetes-validations:
                                      - message: Talos serves static pods there; use
                                          KubeStaticPodConfig
                                        reason: FieldValueForbidden
                                        rule: "false"
                                    staticPodURLHeader:
                                      description: 'Rejected: Talos serves static
                                        pods; use KubeStaticPodConfig.'
                                      type: object
                                      x-kubernetes-preserve-unknown-fields: true
                                      x-kubernetes-validations:
                                      - message: Talos serves static pods; use KubeStaticPodConfig
                                        reason: FieldValueForbidden
                                        rule: "false"
                                    streamingConnectionIdleTimeout:
                                      maxLength: 64
                                      pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                                      type: string
                                    syncFrequency:
                                      maxLength: 64
                                      pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                                      type: string
                                    systemCgroups:
                                      description: 'Rejected: Talos sets it.'
                                      type: string
                                      x-kubernetes-validations:
                                      - message: Talos sets it
                                        reason: FieldValueForbidden
                                        rule: "false"
                                    systemReserved:
                                      additionalProperties:
                                        type: string
                                      type: object
                                    systemReservedCgroup:
                                      type: string
                                    tlsCertFile:
                                      type: string
                                    tlsCipherSuites:
                                      items:
                                        type: string
                                      type: array
                                    tlsCurvePreferences:
                                      items:
                                        format: int32
                                        type: integer
                                      type: array
                                    tlsMinVersion:
                                      type: string
                                    tlsPrivateKeyFile:
                                      type: string
                                    topologyManagerPolicy:
                                      type: string
                                    topologyManagerPolicyOptions:
                                      additionalProperties:
                                        type: string
                                      type: object
                                    topologyManagerScope:
                                      type: string
                                    tracing:
                                      properties:
                                        endpoint:
                                          type: string
                                        samplingRatePerMillion:
                                          format: int32
                                          type: integer
                                      type: object
                                    userNamespaces:
                                      properties:
                                        idsPerPod:
                                          type: integer
                                      type: object
                                    volumePluginDir:
                                      type: string
                                    volumeStatsAggPeriod:
                                      maxLength: 64
                                      pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                                      type: string
                                  type: object
                                extraMounts:
                                  items:
                                    properties:
                                      destination:
                                        maxLength: 1024
                                        type: string
                                      gidMappings:
                                        items:
                                          properties:
                                            containerID:
                                              maximum: 4294967295
                                              minimum: 0
                                              type: integer
                                            hostID:
                                              maximum: 4294967295
                                              minimum: 0
                                              type: integer
                                            size:
                                              maximum: 4294967295
                                              minimum: 0
                                              type: integer
                                          type: object
                                        maxItems: 128
                                        type: array
                                      options:
                                        items:
                                          maxLength: 1024
                                          type: string
                                        maxItems: 128
                                        type: array
                                      source:
                                        maxLength: 1024
                                        type: string
                                      type:
                                        maxLength: 1024
                                        type: string
                                      uidMappings:
                                        items:
                                          properties:
                                            containerID:
                                              maximum: 4294967295
                                              minimum: 0
                                              type: integer
                                            hostID:
                                              maximum: 4294967295
                                              minimum: 0
                                              type: integer
                                            size:
                                              maximum: 4294967295
                                              minimum: 0
                                              type: integer
                                          type: object
                                        maxItems: 128
                                        type: array
                                    type: object
                                  maxItems: 128
                                  type: array
                                image:
                                  maxLength: 1024
                                  type: string
                                nodeIP:
                                  properties:
                                    validSubnets:
                                      items:
                                        maxLength: 1024
                                        type: string
                                      maxItems: 128
                                      type: array
                                  type: object
                                registerWithFQDN:
                                  type: boolean
                                skipNodeRegistration:
                                  type: boolean
                              type: object
                            logging:
                              properties:
                                destinations:
                                  items:
                                    properties:
                                      endpoint:
                                        maxLength: 1024
                                        minLength: 1
                                        type: string
                                        x-kubernetes-validations:
                                        - message: the URL must not contain credentials;
                                            write any other @ as %40
                                          reason: FieldValueForbidden
                                          rule: '!self.contains(''@'')'
                                      extraTags:
                                        additionalProperties:
                                          type: string
                                        maxProperties: 256
                                        type: object
                                      format:
                                        maxLength: 1024
                                        type: string
                                    type: object
                                  maxItems: 32
                                  type: array
                              type: object
                            network:
                              properties:
                                disableSearchDomain:
                                  type: boolean
                                extraHostEntries:
                                  items:
                                    properties:
                                      aliases:
                                        items:
                                          maxLength: 1024
                                          type: string
                                        maxItems: 128
                                        type: array
                                      ip:
                                        maxLength: 1024
                                        type: string
                                    type: object
                                  maxItems: 128
                                  type: array
                                hostname:
                                  maxLength: 1024
                                  type: string
                                interfaces:
                                  items:
                                    properties:
                                      addresses:
                                        items:
                                          maxLength: 1024
                                          type: string
                                        maxItems: 128
                                        type: array
                                      bond:
                                        properties:
                                          adActorSysPrio:
                                            maximum: 65535
                                            minimum: 0
                                            type: integer
                                          adActorSystem:
                                            maxLength: 1024
                                            type: string
                                          adSelect:
                                            maxLength: 1024
                                            type: string
                                          adUserPortKey:
                                            maximum: 65535
                                            minimum: 0
                                            type: integer
                                          allSlavesActive:
                                            maximum: 255
                                            minimum: 0
                                            type: integer
                                          arpAllTargets:
                                            maxLength: 1024
                                            type: string
                                          arpIPTarget:
                                            items:
                                              maxLength: 1024
                                              type: string
                                            maxItems: 128
                                            type: array
                                          arpInterval:
                                            maximum: 4294967295
                                            minimum: 0
                                            type: integer
                                          arpValidate:
                                            maxLength: 1024
                                            type: string
                                          deviceSelectors:
                                            items:
                                              properties:
                                                busPath:
                                                  maxLength: 1024
                                                  type: string
                                                driver:
                                                  maxLength: 1024
                                                  type: string
                                                hardwareAddr:
                                                  maxLength: 1024
                                                  type: string
                                                pciID:
                                                  maxLength: 1024
                                                  type: string
                                                permanentAddr:
                                                  maxLength: 1024
                                                  type: string
                                                physical:
                                                  type: boolean
                                              type: object
                                            maxItems: 128
                                            type: array
                                          downdelay:
                                            maximum: 4294967295
                                            minimum: 0
                                            type: integer
                                          failOverMac:
                                            maxLength: 1024
                                            type: string
                                          interfaces:
                                            items:
                                              maxLength: 1024
                                              type: string
                                            maxItems: 128
                                            type: array
                                          lacpRate:
                                            maxLength: 1024
                                            type: string
                                          lpInterval:
                                            maximum: 4294967295
                                            minimum: 0
                                            type: integer
                                          miimon:
                                            maximum: 4294967295
                                            minimum: 0
                                            type: integer
                                          minLinks:
                                            maximum: 4294967295
                                            minimum: 0
                                            type: integer
                                          mode:
                                            maxLength: 1024
                                            type: string
                                          numPeerNotif:
                                            maximum: 255
                                            minimum: 0
                                            type: integer
                                          packetsPerSlave:
                                            maximum: 4294967295
                                            minimum: 0
                                            type: integer
                                          peerNotifyDelay:
                                            maximum: 4294967295
                                            minimum: 0
                                            type: integer
                                          primary:
                                            maxLength: 1024
                                            type: string
                                          primaryReselect:
                                            maxLength: 1024
                                            type: string
                                          resendIgmp:
                                            maximum: 4294967295
                                            minimum: 0
                                            type: integer
                                          tlbDynamicLb:
                                            maximum: 255
                                            minimum: 0
                                            type: integer
                                          updelay:
                                            maximum: 4294967295
                                            minimum: 0
                                            type: integer
                                          useCarrier:
                                            type: boolean
                                          xmitHashPolicy:
                                            maxLength: 1024
                                            type: string
                                        type: object
                                      bridge:
                                        properties:
                                          interfaces:
                                            items:
                                              maxLength: 1024
                                              type: string
                                            maxItems: 128
                                            type: array
                                          stp:
                                            properties:
                                              enabled:
                                                type: boolean
                                            type: object
                                          vlan:
                                            properties:
                                              vlanFiltering:
                                                type: boolean
                                            type: object
                                        type: object
                                      bridgePort:
                                        properties:
                                          master:
                                            maxLength: 1024
                                            type: string
                                        type: object
                                      cidr:
                                        maxLength: 1024
                                        type: string
                                      deviceSelector:
                                        properties:
                                          busPath:
                                            maxLength: 1024
                                            type: string
                                          driver:
                                            maxLength: 1024
                                            type: string
                                          hardwareAddr:
                                            maxLength: 1024
                                            type: string
                                          pciID:
                                            maxLength: 1024
                                            type: string
                                          permanentAddr:
                                            maxLength: 1024
                                            type: string
                                          physical:
                                            type: boolean
                                        type: object
                                      dhcp:
                                        type: boolean
                                      dhcpOptions:
                                        properties:
                                          duidv6:
                                            maxLength: 1024
                                            type: string
                                          ipv4:
                                            type: boolean
                                          ipv6:
                                            type: boolean
                                          routeMetric:
                                            maximum: 4294967295
                                            minimum: 0
                                            type: integer
                                        type: object
                                      dummy:
                                        type: boolean
                                      ignore:
                                        type: boolean
                                      interface:
                                        maxLength: 1024
                                        type: string
                                      mtu:
                                        type: integer
                                      routes:
                                        items:
                                          properties:
                                            gateway:
                                              maxLength: 1024
                                              type: string
                                            metric:
                                              maximum: 4294967295
                                              minimum: 0
                                              type: integer
                                            mtu:
                                              maximum: 4294967295
                                              minimum: 0
                                              type: integer
                                            network:
                                              maxLength: 1024
                                              type: string
                                            source:
                                              maxLength: 1024
                                              type: string
                                          type: object
                                        maxItems: 128
                                        type: array
                                      vip:
                                        properties:
                                          equinixMetal:
                                            properties:
                                              apiToken:
                                                description: 'Rejected: a credential;
                                                  use apiTokenSecretRef.'
                                                type: string
                                                x-kubernetes-validations:
                                                - message: a credential; use apiTokenSecretRef
                                                  reason: FieldValueForbidden
                                                  rule: "false"
                                              apiTokenSecretRef:
                                                properties:
                                                  key:
                                                    maxLength: 253
                                                    pattern: ^[-._a-zA-Z0-9]+$
                                                    type: string
                                                  name:
                                                    maxLength: 253
                                                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                                    type: string
                                                required:
                                                - key
                                                - name
                                                type: object
                                            type: object
                                          hcloud:
                                            properties:
                                              apiToken:
                                                description: 'Rejected: a credential;
                                                  use apiTokenSecretRef.'
                                                type: string
                                                x-kubernetes-validations:
                                                - message: a credential; use apiTokenSecretRef
                                                  reason: FieldValueForbidden
                                                  rule: "false"
                                              apiTokenSecretRef:
                                                properties:
                                                  key:
                                                    maxLength: 253
                                                    pattern: ^[-._a-zA-Z0-9]+$
                                                    type: string
                                                  name:
                                                    maxLength: 253
                                                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                                    type: string
                                                required:
                                                - key
                                                - name
                                                type: object
                                            type: object
                                          ip:
                                            maxLength: 1024
                                            type: string
                                        type: object
                                      vlans:
                                        items:
                                          properties:
                                            addresses:
                                              items:
                                                maxLength: 1024
                                                type: string
                                              maxItems: 128
                                              type: array
                                            cidr:
                                              maxLength: 1024
                                              type: string
                                            dhcp:
                                              type: boolean
                                            dhcpOptions:
                                              properties:
                                                duidv6:
                                                  maxLength: 1024
                                                  type: string
                                                ipv4:
                                                  type: boolean
                                                ipv6:
                                                  type: boolean
                                                routeMetric:
                                                  maximum: 4294967295
                                                  minimum: 0
                                                  type: integer
                                              type: object
                                            mtu:
                                              maximum: 4294967295
                                              minimum: 0
                                              type: integer
                                            routes:
                                              items:
                                                properties:
                                                  gateway:
                                                    maxLength: 1024
                                                    type: string
                                                  metric:
                                                    maximum: 4294967295
                                                    minimum: 0
                                                    type: integer
                                                  mtu:
                                                    maximum: 4294967295
                                                    minimum: 0
                                                    type: integer
                                                  network:
                                                    maxLength: 1024
                                                    type: string
                                                  source:
                                                    maxLength: 1024
                                                    type: string
                                                type: object
                                              maxItems: 128
                                              type: array
                                            vip:
                                              properties:
                                                equinixMetal:
                                                  properties:
                                                    apiToken:
                                                      description: 'Rejected: a credential;
                                                        use apiTokenSecretRef.'
                                                      type: string
                                                      x-kubernetes-validations:
                                                      - message: a credential; use
                                                          apiTokenSecretRef
                                                        reason: FieldValueForbidden
                                                        rule: "false"
                                                    apiTokenSecretRef:
                                                      properties:
                                                        key:
                                                          maxLength: 253
                                                          pattern: ^[-._a-zA-Z0-9]+$
                                                          type: string
                                                        name:
                                                          maxLength: 253
                                                          pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                                          type: string
                                                      required:
                                                      - key
                                                      - name
                                                      type: object
                                                  type: object
                                                hcloud:
                                                  properties:
                                                    apiToken:
                                                      description: 'Rejected: a credential;
                                                        use apiTokenSecretRef.'
                                                      type: string
                                                      x-kubernetes-validations:
                                                      - message: a credential; use
                                                          apiTokenSecretRef
                                                        reason: FieldValueForbidden
                                                        rule: "false"
                                                    apiTokenSecretRef:
                                                      properties:
                                                        key:
                                                          maxLength: 253
                                                          pattern: ^[-._a-zA-Z0-9]+$
                                                          type: string
                                                        name:
                                                          maxLength: 253
                                                          pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                                          type: string
                                                      required:
                                                      - key
                                                      - name
                                                      type: object
                                                  type: object
                                                ip:
                                                  maxLength: 1024
                                                  type: string
                                              type: object
                                            vlanId:
                                              maximum: 65535
                                              minimum: 0
                                              type: integer
                                          type: object
                                        maxItems: 128
                                        type: array
                                      wireguard:
                                        properties:
                                          firewallMark:
                                            type: integer
                                          listenPort:
                                            type: integer
                                          peers:
                                            items:
                                              properties:
                                                allowedIPs:
                                                  items:
                                                    maxLength: 1024
                                                    type: string
                                                  maxItems: 128
                                                  type: array
                                                endpoint:
                                                  maxLength: 1024
                                                  type: string
                                                persistentKeepaliveInterval:
                                                  maxLength: 64
                                                  pattern: ^(\d+(\.\d+)?([num]?s|m|h))+$
                                                  type: string
                                                publicKey:
                                                  maxLength: 1024
                                                  type: string
                                              type: object
                                            maxItems: 128
                                            type: array
                                          privateKey:
                                            description: 'Rejected: a credential;
                                              use privateKeySecretRef.'
                                            type: string
                                            x-kubernetes-validations:
                                            - message: a credential; use privateKeySecretRef
                                              reason: FieldValueForbidden
                                              rule: "false"
                                          privateKeySecretRef:
                                            properties:
                                              key:
                                                maxLength: 253
                                                pattern: ^[-._a-zA-Z0-9]+$
                                                type: string
                                              name:
                                                maxLength: 253
                                                pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                                type: string
                                            required:
                                            - key
                                            - name
                                            type: object
                                        type: object
                                    type: object
                                  maxItems: 128
                                  type: array
                                kubespan:
                                  properties:
                                    advertiseKubernetesNetworks:
                                      type: boolean
                                    allowDownPeerBypass:
                                      type: boolean
                                    enabled:
                                      type: boolean
                                    filters:
                                      properties:
                                        endpoints:
                                          items:
                                            maxLength: 1024
                                            type: string
                                          maxItems: 128
                                          type: array
                                        excludeAdvertisedNetworks:
                                          items:
                                            maxLength: 1024
                                            type: string
                                          maxItems: 128
                                          type: array
                                      type: object
                                    harvestExtraEndpoints:
                                      type: boolean
                                    mtu:
                                      maximum: 4294967295
                                      minimum: 0
                                      type: integer
                                  type: object
                                nameservers:
                                  items:
                                    maxLength: 1024
                                    type: string
                                  maxItems: 128
                                  type: array
                                searchDomains:
                                  items:
                                    maxLength: 1024
                                    type: string
                                  maxItems: 128
                                  type: array
                              type: object
                            nodeAnnotations:
                              additionalProperties:
                                type: string
                              maxProperties: 256
                              type: object
                            nodeLabels:
                              additionalProperties:
                                type: string
                              maxProperties: 256
                              type: object
                            nodeTaints:
                              additionalProperties:
                                type: string
                              maxProperties: 256
                              type: object
                            pods:
                              description: 'Rejected: whole pods are too large for
                                the schema; use podsFrom.'
                              items:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              type: array
                              x-kubernetes-validations:
                              - message: whole pods are too large for the schema;
                                  use podsFrom
                                reason: FieldValueForbidden
                                rule: "false"
                            podsFrom:
                              items:
                                properties:
                                  configMapKeyRef:
                                    properties:
                                      key:
                                        maxLength: 253
                                        pattern: ^[-._a-zA-Z0-9]+$
                                        type: string
                                      name:
                                        maxLength: 253
                                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                        type: string
                                    required:
                                    - key
                                    - name
                                    type: object
                                  secretKeyRef:
                                    properties:
                                      key:
                                        maxLength: 253
                                        pattern: ^[-._a-zA-Z0-9]+$
                                        type: string
                                      name:
                                        maxLength: 253
                                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                        type: string
                                    required:
                                    - key
                                    - name
                                    type: object
                                type: object
                                x-kubernetes-validations:
                                - message: set exactly one of secretKeyRef and configMapKeyRef
                                  rule: has(self.secretKeyRef)!=has(self.configMapKeyRef)
                              maxItems: 128
                              type: array
                            registries:
                              properties:
                                config:
                                  additionalProperties:
                                    properties:
                                      auth:
                                        properties:
                                          auth:
                                            description: 'Rejected: a credential;
                                              use authSecretRef.'
                                            type: string
                                            x-kubernetes-validations:
                                            - message: a credential; use authSecretRef,
                                                or TalosClusterConfig.spec.registries[].authSecretRef
                                              reason: FieldValueForbidden
                                              rule: "false"
                                          authSecretRef:
                                            properties:
                                              key:
                                                maxLength: 253
                                                pattern: ^[-._a-zA-Z0-9]+$
                                                type: string
                                              name:
                                                maxLength: 253
                                                pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                                type: string
                                            required:
                                            - key
                                            - name
                                            type: object
                                          identityToken:
                                            description: 'Rejected: a credential;
                                              use identityTokenSecretRef.'
                                            type: string
                                            x-kubernetes-validations:
                                            - message: a credential; use identityTokenSecretRef,
                                                or TalosClusterConfig.spec.registries[].authSecretRef
                                              reason: FieldValueForbidden
                                              rule: "false"
                                          identityTokenSecretRef:
                                            properties:
                                              key:
                                                maxLength: 253
                                                pattern: ^[-._a-zA-Z0-9]+$
                                                type: string
                                              name:
                                                maxLength: 253
                                                pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                                type: string
                                            required:
                                            - key
                                            - name
                                            type: object
                                          password:
                                            description: 'Rejected: a credential;
                                              use passwordSecretRef.'
                                            type: string
                                            x-kubernetes-validations:
                                            - message: a credential; use passwordSecretRef,
                                                or TalosClusterConfig.spec.registries[].authSecretRef
                                              reason: FieldValueForbidden
                                              rule: "false"
                                          passwordSecretRef:
                                            properties:
                                              key:
                                                maxLength: 253
                                                pattern: ^[-._a-zA-Z0-9]+$
                                                type: string
                                              name:
                                                maxLength: 253
                                                pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                                type: string
                                            required:
                                            - key
                                            - name
                                            type: object
                                          username:
                                            maxLength: 1024
                                            type: string
                                        type: object
                                      tls:
                                        properties:
                                          ca:
                                            format: byte
                                            maxLength: 65536
                                            type: string
                                          clientIdentity:
                                            properties:
                                              crt:
                                                format: byte
                                                maxLength: 65536
                                                type: string
                                              key:
                                                description: 'Rejected: a credential;
                                                  use keySecretRef.'
                                                type: string
                                                x-kubernetes-validations:
                                                - message: a credential; use keySecretRef,
                                                    or TalosClusterConfig.spec.registries[].tls.clientCertificateSecretRef
                                                  reason: FieldValueForbidden
                                                  rule: "false"
                                              keySecretRef:
                                                properties:
                                                  key:
                                                    maxLength: 253
                                                    pattern: ^[-._a-zA-Z0-9]+$
                                                    type: string
                                                  name:
                                                    maxLength: 253
                                                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                                    type: string
                                                required:
                                                - key
                                                - name
                                                type: object
                                            type: object
                                          insecureSkipVerify:
                                            type: boolean
                                        type: object
                                    type: object
                                  maxProperties: 256
                                  type: object
                                mirrors:
                                  additionalProperties:
                                    properties:
                                      endpoints:
                                        items:
                                          maxLength: 1024
                                          type: string
                                        maxItems: 128
                                        type: array
                                      overridePath:
                                        type: boolean
                                      skipFallback:
                                        type: boolean
                                    type: object
                                  maxProperties: 256
                                  type: object
                              type: object
                            seccompProfiles:
                              items:
                                properties:
                                  name:
                                    maxLength: 1024
                                    type: string
                                  value:
                                    properties:
                                      architectures:
                                        items:
                                          enum:
                                          - SCMP_ARCH_X86
                                          - SCMP_ARCH_X86_64
                                          - SCMP_ARCH_X32
                                          - SCMP_ARCH_ARM
                                          - SCMP_ARCH_AARCH64
                                          - SCMP_ARCH_MIPS
                                          - SCMP_ARCH_MIPS64
                                          - SCMP_ARCH_MIPS64N32
                                          - SCMP_ARCH_MIPSEL
                                          - SCMP_ARCH_MIPSEL64
                                          - SCMP_ARCH_MIPSEL64N32
                                          - SCMP_ARCH_PPC
                                          - SCMP_ARCH_PPC64
                                          - SCMP_ARCH_PPC64LE
                                          - SCMP_ARCH_S390
                                          - SCMP_ARCH_S390X
                                          - SCMP_ARCH_PARISC
                                          - SCMP_ARCH_PARISC64
                                          - SCMP_ARCH_RISCV64
                                          - SCMP_ARCH_LOONGARCH64
                                          - SCMP_ARCH_M68K
                                          - SCMP_ARCH_SH
                                          - SCMP_ARCH_SHEB
                                          type: string
                                        type: array
                                      defaultAction:
                                        enum:
                                        - SCMP_ACT_KILL
                                        - SCMP_ACT_KILL_PROCESS
                                        - SCMP_ACT_KILL_THREAD
                                        - SCMP_ACT_TRAP
                                        - SCMP_ACT_ERRNO
                                        - SCMP_ACT_TRACE
                                        - SCMP_ACT_ALLOW
                                        - SCMP_ACT_LOG
                                        - SCMP_ACT_NOTIFY
                                        type: string
                                      defaultErrnoRet:
                                        pattern: ^(0|[1-9][0-9]{0,19})$
                                        x-kubernetes-int-or-string: true
                                      flags:
                                        items:
                                          maxLength: 64
                                          type: string
                                        type: array
                                      listenerMetadata:
                                        type: string
                                      listenerPath:
                                        type: string
                                      syscalls:
                                        items:
                                          properties:
                                            action:
                                              enum:
                                              - SCMP_ACT_KILL
                                              - SCMP_ACT_KILL_PROCESS
                                              - SCMP_ACT_KILL_THREAD
                                              - SCMP_ACT_TRAP
                                              - SCMP_ACT_ERRNO
                                              - SCMP_ACT_TRACE
                                              - SCMP_ACT_ALLOW
                                              - SCMP_ACT_LOG
                                              - SCMP_ACT_NOTIFY
                                              type: string
                                            args:
                                              items:
                                                properties:
                                                  index:
                                                    pattern: ^(0|[1-9][0-9]{0,19})$
                                                    x-kubernetes-int-or-string: true
                                                  op:
                                                    enum:
                                                    - SCMP_CMP_NE
                                                    - SCMP_CMP_LT
                                                    - SCMP_CMP_LE
                                                    - SCMP_CMP_EQ
                                                    - SCMP_CMP_GE
                                                    - SCMP_CMP_GT
                                                    - SCMP_CMP_MASKED_EQ
                                                    type: string
                                                  value:
                                                    pattern: ^(0|[1-9][0-9]{0,19})$
                                                    x-kubernetes-int-or-string: true
                                                  valueTwo:
                                                    pattern: ^(0|[1-9][0-9]{0,19})$
                                                    x-kubernetes-int-or-string: true
                                                type: object
                                              type: array
                                            errnoRet:
                                              pattern: ^(0|[1-9][0-9]{0,19})$
                                              x-kubernetes-int-or-string: true
                                            names:
                                              items:
                                                type: string
                                              maxItems: 1024
                                              type: array
                                          type: object
                                        maxItems: 1024
                                        type: array
                                    type: object
                                type: object
                              maxItems: 128
                              type: array
                            sysctls:
                              additionalProperties:
                                type: string
                              maxProperties: 256
                              type: object
                            sysfs:
                              additionalProperties:
                                type: string
                              maxProperties: 256
                              type: object
                            systemDiskEncryption:
                              properties:
                                ephemeral:
                                  properties:
                                    blockSize:
                                      minimum: 0
                                      type: integer
                                    cipher:
                                      maxLength: 1024
                                      type: string
                                    keySize:
                                      minimum: 0
                                      type: integer
                                    keys:
                                      items:
                                        properties:
                                          kms:
                                            properties:
                                              endpoint:
                                                maxLength: 1024
                                                type: string
                                            type: object
                                          nodeID:
                                            type: object
                                          slot:
                                            type: integer
                                          static:
                                            properties:
                                              passphrase:
                                                description: 'Rejected: a credential;
                                                  use passphraseSecretRef.'
                                                type: string
                                                x-kubernetes-validations:
                                                - message: a credential; use passphraseSecretRef
                                                  reason: FieldValueForbidden
                                                  rule: "false"
                                              passphraseSecretRef:
                                                properties:
                                                  key:
                                                    maxLength: 253
                                                    pattern: ^[-._a-zA-Z0-9]+$
                                                    type: string
                                                  name:
                                                    maxLength: 253
                                                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                                    type: string
                                                required:
                                                - key
                                                - name
                                                type: object
                                            type: object
                                          tpm:
                                            properties:
                                              checkSecurebootStatusOnEnroll:
                                                type: boolean
                                            type: object
                                        type: object
                                      maxItems: 128
                                      type: array
                                    options:
                                      items:
                                        maxLength: 1024
                                        type: string
                                      maxItems: 128
                                      type: array
                                    provider:
                                      maxLength: 1024
                                      type: string
                                  type: object
                                state:
                                  properties:
                                    blockSize:
                                      minimum: 0
                                      type: integer
                                    cipher:
                                      maxLength: 1024
                                      type: string
                                    keySize:
                                      minimum: 0
                                      type: integer
                                    keys:
                                      items:
                                        properties:
                                          kms:
                                            properties:
                                              endpoint:
                                                maxLength: 1024
                                                type: string
                                            type: object
                                          nodeID:
                                            type: object
                                          slot:
                                            type: integer
                                          static:
                                            properties:
                                              passphrase:
                                                description: 'Rejected: a credential;
                                                  use passphraseSecretRef.'
                                                type: string
                                                x-kubernetes-validations:
                                                - message: a credential; use passphraseSecretRef
                                                  reason: FieldValueForbidden
                                                  rule: "false"
                                              passphraseSecretRef:
                                                properties:
                                                  key:
                                                    maxLength: 253
                                                    pattern: ^[-._a-zA-Z0-9]+$
                                                    type: string
                                                  name:
                                                    maxLength: 253
                                                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                                    type: string
                                                required:
                                                - key
                                                - name
                                                type: object
                                            type: object
                                          tpm:
                                            properties:
                                              checkSecurebootStatusOnEnroll:
                                                type: boolean
                                            type: object
                                        type: object
                                      maxItems: 128
                                      type: array
                                    options:
                                      items:
                                        maxLength: 1024
                                        type: string
                                      maxItems: 128
                                      type: array
                                    provider:
                                      maxLength: 1024
                                      type: string
                                  type: object
                              type: object
                            time:
                              properties:
                                bootTimeout:
                                  maxLength: 64
                                  pattern: ^(\d+(\.\d+)?([num]?s|m|h))+$
                                  type: string
                                disabled:
                                  type: boolean
                                servers:
                                  items:
                                    maxLength: 1024
                                    type: string
                                  maxItems: 128
                                  type: array
                              type: object
                            token:
                              description: 'Rejected: cluster secret; it comes from
                                the secrets bundle.'
                              type: string
                              x-kubernetes-validations:
                              - message: cluster secret; it comes from the secrets
                                  bundle
                                reason: FieldValueForbidden
                                rule: "false"
                            type:
                              description: 'Rejected: follows from the Machine''s
                                role.'
                              type: string
                              x-kubernetes-validations:
                              - message: follows from the Machine's role
                                reason: FieldValueForbidden
                                rule: "false"
                            udev:
                              properties:
                                rules:
                                  items:
                                    maxLength: 1024
                                    type: string
                                  maxItems: 128
                                  type: array
                              type: object
                          type: object
                        persist:
                          type: boolean
                      type: object
                    containerConfig:
                      description: Runs a container next to Talos' own services (Talos
                        1.14).
                      properties:
                        args:
                          items:
                            maxLength: 1024
                            type: string
                          maxItems: 128
                          type: array
                        dependsOn:
                          properties:
                            containers:
                              items:
                                maxLength: 1024
                                type: string
                              maxItems: 128
                              type: array
                            networks:
                              items:
                                maxLength: 1024
                                type: string
                              maxItems: 128
                              type: array
                            paths:
                              items:
                                maxLength: 1024
                                type: string
                              maxItems: 128
                              type: array
                            time:
                              type: boolean
                          type: object
                        entrypoint:
                          items:
                            maxLength: 1024
                            type: string
                          maxItems: 128
                          type: array
                        environment:
                          items:
                            maxLength: 1024
                            type: string
                          maxItems: 128
                          type: array
                        environmentFrom:
                          additionalProperties:
                            properties:
                              configMapKeyRef:
                                properties:
                                  key:
                                    maxLength: 253
                                    pattern: ^[-._a-zA-Z0-9]+$
                                    type: string
                                  name:
                                    maxLength: 253
                                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                    type: string
                                required:
                                - key
                                - name
                                type: object
                              secretKeyRef:
                                properties:
                                  key:
                                    maxLength: 253
                                    pattern: ^[-._a-zA-Z0-9]+$
                                    type: string
                                  name:
                                    maxLength: 253
                                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                    type: string
                                required:
                                - key
                                - name
                                type: object
                            type: object
                            x-kubernetes-validations:
                            - message: set exactly one of secretKeyRef and configMapKeyRef
                              rule: has(self.secretKeyRef)!=has(self.configMapKeyRef)
                          maxProperties: 64
                          type: object
                        image:
                          maxLength: 1024
                          type: string
                        mounts:
                          items:
                            properties:
                              hostPath:
                                properties:
                                  destination:
                                    maxLength: 1024
                                    type: string
                                  options:
                                    items:
                                      maxLength: 1024
                                      type: string
                                    maxItems: 128
                                    type: array
                                  source:
                                    maxLength: 1024
                                    type: string
                                type: object
                              tmpfs:
                                properties:
                                  destination:
                                    maxLength: 1024
                                    type: string
                                  options:
                                    items:
                                      maxLength: 1024
                                      type: string
                                    maxItems: 128
                                    type: array
                                  size:
                                    maxLength: 1024
                                    type: string
                                type: object
                              userVolume:
                                properties:
                                  destination:
                                    maxLength: 1024
                                    type: string
                                  name:
                                    maxLength: 1024
                                    type: string
                                  options:
                                    items:
                                      maxLength: 1024
                                      type: string
                                    maxItems: 128
                                    type: array
                                type: object
                            type: object
                          maxItems: 128
                          type: array
                        name:
                          maxLength: 1024
                          minLength: 1
                          type: string
                        network:
                          properties:
                            mode:
                              enum:
                              - none
                              - host
                              type: string
                          type: object
                        resources:
                          properties:
                            limits:
                              properties:
                                cpu:
                                  maxLength: 1024
                                  type: string
                                memory:
                                  maxLength: 1024
                                  type: string
                              type: object
                          type: object
                        runAs:
                          properties:
                            gid:
                              format: int32
                              type: integer
                            uid:
                              format: int32
                              type: integer
                          type: object
                        security:
                          properties:
                            capabilities:
                              properties:
                                add:
                                  items:
                                    maxLength: 1024
                                    type: string
                                  maxItems: 128
                                  type: array
                                drop:
                                  items:
                                    maxLength: 1024
                                    type: string
                                  maxItems: 128
                                  type: array
                              type: object
                            machinedAccess:
                              type: boolean
                            profile:
                              enum:
                              - restricted
                              - privileged
                              type: string
                          type: object
                        workingDir:
                          maxLength: 1024
                          type: string
                      required:
                      - name
                      type: object
                    criBaseRuntimeSpecConfig:
                      description: Overrides the OCI runtime specification that containers
                        start with (Talos 1.14).
                      properties:
                        overrides:
                          properties:
                            annotations:
                              additionalProperties:
                                type: string
                              type: object
                            domainname:
                              type: string
                            freebsd:
                              description: 'Rejected: Talos runs Linux containers.'
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                              x-kubernetes-validations:
                              - message: Talos runs Linux containers
                                reason: FieldValueForbidden
                                rule: "false"
                            hooks:
                              properties:
                                createContainer:
                                  items:
                                    properties:
                                      args:
                                        items:
                                          type: string
                                        type: array
                                      env:
                                        items:
                                          type: string
                                        type: array
                                      path:
                                        type: string
                                      timeout:
                                        type: integer
                                    type: object
                                  type: array
                                createRuntime:
                                  items:
                                    properties:
                                      args:
                                        items:
                                          type: string
                                        type: array
                                      env:
                                        items:
                                          type: string
                                        type: array
                                      path:
                                        type: string
                                      timeout:
                                        type: integer
                                    type: object
                                  type: array
                                poststart:
                                  items:
                                    properties:
                                      args:
                                        items:
                                          type: string
                                        type: array
                                      env:
                                        items:
                                          type: string
                                        type: array
                                      path:
                                        type: string
                                      timeout:
                                        type: integer
                                    type: object
                                  type: array
                                poststop:
                                  items:
                                    properties:
                                      args:
                                        items:
                                          type: string
                                        type: array
                                      env:
                                        items:
                                          type: string
                                        type: array
                                      path:
                                        type: string
                                      timeout:
                                        type: integer
                                    type: object
                                  type: array
                                prestart:
                                  items:
                                    properties:
                                      args:
                                        items:
                                          type: string
                                        type: array
                                      env:
                                        items:
                                          type: string
                                        type: array
                                      path:
                                        type: string
                                      timeout:
                                        type: integer
                                    type: object
                                  type: array
                                startContainer:
                                  items:
                                    properties:
                                      args:
                                        items:
                                          type: string
                                        type: array
                                      env:
                                        items:
                                          type: string
                                        type: array
                                      path:
                                        type: string
                                      timeout:
                                        type: integer
                                    type: object
                                  type: array
                              type: object
                            hostname:
                              type: string
                            linux:
                              properties:
                                cgroupsPath:
                                  type: string
                                devices:
                                  items:
                                    properties:
                                      fileMode:
                                        maximum: 4294967295
                                        minimum: 0
                                        type: integer
                                      gid:
                                        maximum: 4294967295
                                        minimum: 0
                                        type: integer
                                      major:
                                        type: integer
                                      minor:
                                        type: integer
                                      path:
                                        type: string
                                      type:
                                        type: string
                                      uid:
                                        maximum: 4294967295
                                        minimum: 0
                                        type: integer
                                    type: object
                                  type: array
                                gidMappings:
                                  items:
                                    properties:
                                      containerID:
                                        maximum: 4294967295
                                        minimum: 0
                                        type: integer
                                      hostID:
                                        maximum: 4294967295
                                        minimum: 0
                                        type: integer
                                      size:
                                        maximum: 4294967295
                                        minimum: 0
                                        type: integer
                                    type: object
                                  type: array
                                intelRdt:
                                  properties:
                                    closID:
                                      type: string
                                    enableMonitoring:
                                      type: boolean
                                    l3CacheSchema:
                                      type: string
                                    memBwSchema:
                                      type: string
                                    schemata:
                                      items:
                                        type: string
                                      type: array
                                  type: object
                                maskedPaths:
                                  items:
                                    type: string
                                  type: array
                                memoryPolicy:
                                  properties:
                                    flags:
                                      items:
                                        enum:
                                        - MPOL_F_NUMA_BALANCING
                                        - MPOL_F_RELATIVE_NODES
                                        - MPOL_F_STATIC_NODES
                                        type: string
                                      type: array
                                    mode:
                                      enum:
                                      - MPOL_DEFAULT
                                      - MPOL_BIND
                                      - MPOL_INTERLEAVE
                                      - MPOL_WEIGHTED_INTERLEAVE
                                      - MPOL_PREFERRED
                                      - MPOL_PREFERRED_MANY
                                      - MPOL_LOCAL
                                      type: string
                                    nodes:
                                      type: string
                                  type: object
                                mountLabel:
                                  type: string
                                namespaces:
                                  items:
                                    properties:
                                      path:
                                        type: string
                                      type:
                                        enum:
                                        - pid
                                        - network
                                        - mount
                                        - ipc
                                        - uts
                                        - user
                                        - cgroup
                                        - time
                                        type: string
                                    type: object
                                  type: array
                                netDevices:
                                  additionalProperties:
                                    properties:
                                      name:
                                        type: string
                                    type: object
                                  type: object
                                personality:
                                  properties:
                                    domain:
                                      enum:
                                      - LINUX
                                      - LINUX32
                                      type: string
                                    flags:
                                      items:
                                        type: string
                                      type: array
                                  type: object
                                readonlyPaths:
                                  items:
                                    type: string
                                  type: array
                                resources:
                                  properties:
                                    blockIO:
                                      properties:
                                        leafWeight:
                                          maximum: 65535
                                          minimum: 0
                                          type: integer
                                        throttleReadBpsDevice:
                                          items:
                                            properties:
                                              major:
                                                type: integer
                                              minor:
                                                type: integer
                                              rate:
                                                pattern: ^(0|[1-9][0-9]{0,19})$
                                                x-kubernetes-int-or-string: true
                                            type: object
                                          type: array
                                        throttleReadIOPSDevice:
                                          items:
                                            properties:
                                              major:
                                                type: integer
                                              minor:
                                                type: integer
                                              rate:
                                                pattern: ^(0|[1-9][0-9]{0,19})$
                                                x-kubernetes-int-or-string: true
                                            type: object
                                          type: array
                                        throttleWriteBpsDevice:
                                          items:
                                            properties:
                                              major:
                                                type: integer
                                              minor:
                                                type: integer
                                              rate:
                                                pattern: ^(0|[1-9][0-9]{0,19})$
                                                x-kubernetes-int-or-string: true
                                            type: object
                                          type: array
                                        throttleWriteIOPSDevice:
                                          items:
                                            properties:
                                              major:
                                                type: integer
                                              minor:
                                                type: integer
                                              rate:
                                                pattern: ^(0|[1-9][0-9]{0,19})$
                                                x-kubernetes-int-or-string: true
                                            type: object
                                          type: array
                                        weight:
                                          maximum: 65535
                                          minimum: 0
                                          type: integer
                                        weightDevice:
                                          items:
                                            properties:
                                              leafWeight:
                                                maximum: 65535
                                                minimum: 0
                                                type: integer
                                              major:
                                                type: integer
                                              minor:
                                                type: integer
                                              weight:
                                                maximum: 65535
                                                minimum: 0
                                                type: integer
                                            type: object
                                          type: array
                                      type: object
                                    cpu:
                                      properties:
                                        burst:
                                          pattern: ^(0|[1-9][0-9]{0,19})$
                                          x-kubernetes-int-or-string: true
                                        cpus:
                                          type: string
                                        idle:
                                          type: integer
                                        mems:
                                          type: string
                                        period:
                                          pattern: ^(0|[1-9][0-9]{0,19})$
                                          x-kubernetes-int-or-string: true
                                        quota:
                                          type: integer
                                        realtimePeriod:
                                          pattern: ^(0|[1-9][0-9]{0,19})$
                                          x-kubernetes-int-or-string: true
                                        realtimeRuntime:
                                          type: integer
                                        shares:
                                          pattern: ^(0|[1-9][0-9]{0,19})$
                                          x-kubernetes-int-or-string: true
                                      type: object
                                    devices:
                                      items:
                                        properties:
                                          access:
                                            type: string
                                          allow:
                                            type: boolean
                                          major:
                                            type: integer
                                          minor:
                                            type: integer
                                          type:
                                            type: string
                                        type: object
                                      type: array
                                    hugepageLimits:
                                      items:
                                        properties:
                                          limit:
                                            pattern: ^(0|[1-9][0-9]{0,19})$
                                            x-kubernetes-int-or-string: true
                                          pageSize:
                                            type: string
                                        type: object
                                      type: array
                                    memory:
                                      properties:
                                        checkBeforeUpdate:
                                          type: boolean
                                        disableOOMKiller:
                                          type: boolean
                                        kernel:
                                          type: integer
                                        kernelTCP:
                                          type: integer
                                        limit:
                                          type: integer
                                        reservation:
                                          type: integer
                                        swap:
                                          type: integer
                                        swappiness:
                                          pattern: ^(0|[1-9][0-9]{0,19})$
                                          x-kubernetes-int-or-string: true
                                        useHierarchy:
                                          type: boolean
                                      type: object
                                    network:
                                      properties:
                                        classID:
                                          maximum: 4294967295
                                          minimum: 0
                                          type: integer
                                        priorities:
                                          items:
                                            properties:
                                              name:
                                                type: string
                                              priority:
                                                maximum: 4294967295
                                                minimum: 0
                                                type: integer
                                            type: object
                                          type: array
                                      type: object
                                    pids:
                                      properties:
                                        limit:
                                          type: integer
                                      type: object
                                    rdma:
                                      additionalProperties:
                                        properties:
                                          hcaHandles:
                                            maximum: 4294967295
                                            minimum: 0
                                            type: integer
                                          hcaObjects:
                                            maximum: 4294967295
                                            minimum: 0
                                            type: integer
                                        type: object
                                      type: object
                                    unified:
                                      additionalProperties:
                                        type: string
                                      type: object
                                  type: object
                                rootfsPropagation:
                                  type: string
                                seccomp:
                                  properties:
                                    architectures:
                                      items:
                                        enum:
                                        - SCMP_ARCH_X86
                                        - SCMP_ARCH_X86_64
                                        - SCMP_ARCH_X32
                                        - SCMP_ARCH_ARM
                                        - SCMP_ARCH_AARCH64
                                        - SCMP_ARCH_MIPS
                                        - SCMP_ARCH_MIPS64
                                        - SCMP_ARCH_MIPS64N32
                                        - SCMP_ARCH_MIPSEL
                                        - SCMP_ARCH_MIPSEL64
                                        - SCMP_ARCH_MIPSEL64N32
                                        - SCMP_ARCH_PPC
                                        - SCMP_ARCH_PPC64
                                        - SCMP_ARCH_PPC64LE
                                        - SCMP_ARCH_S390
                                        - SCMP_ARCH_S390X
                                        - SCMP_ARCH_PARISC
                                        - SCMP_ARCH_PARISC64
                                        - SCMP_ARCH_RISCV64
                                        - SCMP_ARCH_LOONGARCH64
                                        - SCMP_ARCH_M68K
                                        - SCMP_ARCH_SH
                                        - SCMP_ARCH_SHEB
                                        type: string
                                      type: array
                                    defaultAction:
                                      enum:
                                      - SCMP_ACT_KILL
                                      - SCMP_ACT_KILL_PROCESS
                                      - SCMP_ACT_KILL_THREAD
                                      - SCMP_ACT_TRAP
                                      - SCMP_ACT_ERRNO
                                      - SCMP_ACT_TRACE
                                      - SCMP_ACT_ALLOW
                                      - SCMP_ACT_LOG
                                      - SCMP_ACT_NOTIFY
                                      type: string
                                    defaultErrnoRet:
                                      pattern: ^(0|[1-9][0-9]{0,19})$
                                      x-kubernetes-int-or-string: true
                                    flags:
                                      items:
                                        maxLength: 64
                                        type: string
                                      type: array
                                    listenerMetadata:
                                      type: string
                                    listenerPath:
                                      type: string
                                    syscalls:
                                      items:
                                        properties:
                                          action:
                                            enum:
                                            - SCMP_ACT_KILL
                                            - SCMP_ACT_KILL_PROCESS
                                            - SCMP_ACT_KILL_THREAD
                                            - SCMP_ACT_TRAP
                                            - SCMP_ACT_ERRNO
                                            - SCMP_ACT_TRACE
                                            - SCMP_ACT_ALLOW
                                            - SCMP_ACT_LOG
                                            - SCMP_ACT_NOTIFY
                                            type: string
                                          args:
                                            items:
                                              properties:
                                                index:
                                                  pattern: ^(0|[1-9][0-9]{0,19})$
                                                  x-kubernetes-int-or-string: true
                                                op:
                                                  enum:
                                                  - SCMP_CMP_NE
                                                  - SCMP_CMP_LT
                                                  - SCMP_CMP_LE
                                                  - SCMP_CMP_EQ
                                                  - SCMP_CMP_GE
                                                  - SCMP_CMP_GT
                                                  - SCMP_CMP_MASKED_EQ
                                                  type: string
                                                value:
                                                  pattern: ^(0|[1-9][0-9]{0,19})$
                                                  x-kubernetes-int-or-string: true
                                                valueTwo:
                                                  pattern: ^(0|[1-9][0-9]{0,19})$
                                                  x-kubernetes-int-or-string: true
                                              type: object
                                            type: array
                                          errnoRet:
                                            pattern: ^(0|[1-9][0-9]{0,19})$
                                            x-kubernetes-int-or-string: true
                                          names:
                                            items:
                                              type: string
                                            maxItems: 1024
                                            type: array
                                        type: object
                                      maxItems: 1024
                                      type: array
                                  type: object
                                sysctl:
                                  additionalProperties:
                                    type: string
                                  type: object
                                timeOffsets:
                                  additionalProperties:
                                    properties:
                                      nanosecs:
                                        maximum: 4294967295
                                        minimum: 0
                                        type: integer
                                      secs:
                                        type: integer
                                    type: object
                                  type: object
                                uidMappings:
                                  items:
                                    properties:
                                      containerID:
                                        maximum: 4294967295
                                        minimum: 0
                                        type: integer
                                      hostID:
                                        maximum: 4294967295
                                        minimum: 0
                                        type: integer
                                      size:
                                        maximum: 4294967295
                                        minimum: 0
                                        type: integer
                                    type: object
                                  type: array
                              type: object
                            mounts:
                              items:
                                properties:
                                  destination:
                                    type: string
                                  gidMappings:
                                    items:
                                      properties:
                                        containerID:
                                          maximum: 4294967295
                                          minimum: 0
                                          type: integer
                                        hostID:
                                          maximum: 4294967295
                                          minimum: 0
                                          type: integer
                                        size:
                                          maximum: 4294967295
                                          minimum: 0
                                          type: integer
                                      type: object
                                    type: array
                                  options:
                                    items:
                                      type: string
                                    type: array
                                  source:
                                    type: string
                                  type:
                                    type: string
                                  uidMappings:
                                    items:
                                      properties:
                                        containerID:
                                          maximum: 4294967295
                                          minimum: 0
                                          type: integer
                                        hostID:
                                          maximum: 4294967295
                                          minimum: 0
                                          type: integer
                                        size:
                                          maximum: 4294967295
                                          minimum: 0
                                          type: integer
                                      type: object
                                    type: array
                                type: object
                              type: array
                            ociVersion:
                              type: string
                            process:
                              properties:
                                apparmorProfile:
                                  type: string
                                args:
                                  items:
                                    type: string
                                  type: array
                                capabilities:
                                  properties:
                                    ambient:
                                      items:
                                        type: string
                                      type: array
                                    bounding:
                                      items:
                                        type: string
                                      type: array
                                    effective:
                                      items:
                                        type: string
                                      type: array
                                    inheritable:
                                      items:
                                        type: string
                                      type: array
                                    permitted:
                                      items:
                                        type: string
                                      type: array
                                  type: object
                                commandLine:
                                  description: 'Rejected: for Windows only.'
                                  type: string
                                  x-kubernetes-validations:
                                  - message: for Windows only
                                    reason: FieldValueForbidden
                                    rule: "false"
                                consoleSize:
                                  properties:
                                    height:
                                      pattern: ^(0|[1-9][0-9]{0,19})$
                                      x-kubernetes-int-or-string: true
                                    width:
                                      pattern: ^(0|[1-9][0-9]{0,19})$
                                      x-kubernetes-int-or-string: true
                                  type: object
                                cwd:
                                  type: string
                                env:
                                  items:
                                    type: string
                                  type: array
                                execCPUAffinity:
                                  properties:
                                    final:
                                      type: string
                                    initial:
                                      type: string
                                  type: object
                                ioPriority:
                                  properties:
                                    class:
                                      enum:
                                      - IOPRIO_CLASS_RT
                                      - IOPRIO_CLASS_BE
                                      - IOPRIO_CLASS_IDLE
                                      type: string
                                    priority:
                                      type: integer
                                  type: object
                                noNewPrivileges:
                                  type: boolean
                                oomScoreAdj:
                                  type: integer
                                rlimits:
                                  items:
                                    properties:
                                      hard:
                                        pattern: ^(0|[1-9][0-9]{0,19})$
                                        x-kubernetes-int-or-string: true
                                      soft:
                                        pattern: ^(0|[1-9][0-9]{0,19})$
                                        x-kubernetes-int-or-string: true
                                      type:
                                        type: string
                                    type: object
                                  type: array
                                scheduler:
                                  properties:
                                    deadline:
                                      pattern: ^(0|[1-9][0-9]{0,19})$
                                      x-kubernetes-int-or-string: true
                                    flags:
                                      items:
                                        enum:
                                        - SCHED_FLAG_RESET_ON_FORK
                                        - SCHED_FLAG_RECLAIM
                                        - SCHED_FLAG_DL_OVERRUN
                                        - SCHED_FLAG_KEEP_POLICY
                                        - SCHED_FLAG_KEEP_PARAMS
                                        - SCHED_FLAG_UTIL_CLAMP_MIN
                                        - SCHED_FLAG_UTIL_CLAMP_MAX
                                        type: string
                                      type: array
                                    nice:
                                      format: int32
                                      type: integer
                                    period:
                                      pattern: ^(0|[1-9][0-9]{0,19})$
                                      x-kubernetes-int-or-string: true
                                    policy:
                                      enum:
                                      - SCHED_OTHER
                                      - SCHED_FIFO
                                      - SCHED_RR
                                      - SCHED_BATCH
                                      - SCHED_ISO
                                      - SCHED_IDLE
                                      - SCHED_DEADLINE
                                      type: string
                                    priority:
                                      format: int32
                                      type: integer
                                    runtime:
                                      pattern: ^(0|[1-9][0-9]{0,19})$
                                      x-kubernetes-int-or-string: true
                                  type: object
                                selinuxLabel:
                                  type: string
                                terminal:
                                  type: boolean
                                user:
                                  properties:
                                    additionalGids:
                                      items:
                                        maximum: 4294967295
                                        minimum: 0
                                        type: integer
                                      type: array
                                    gid:
                                      maximum: 4294967295
                                      minimum: 0
                                      type: integer
                                    uid:
                                      maximum: 4294967295
                                      minimum: 0
                                      type: integer
                                    umask:
                                      maximum: 4294967295
                                      minimum: 0
                                      type: integer
                                    username:
                                      description: 'Rejected: for Windows only.'
                                      type: string
                                      x-kubernetes-validations:
                                      - message: for Windows only
                                        reason: FieldValueForbidden
                                        rule: "false"
                                  type: object
                              type: object
                            root:
                              properties:
                                path:
                                  type: string
                                readonly:
                                  type: boolean
                              type: object
                            solaris:
                              description: 'Rejected: Talos runs Linux containers.'
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                              x-kubernetes-validations:
                              - message: Talos runs Linux containers
                                reason: FieldValueForbidden
                                rule: "false"
                            vm:
                              description: 'Rejected: Talos runs Linux containers.'
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                              x-kubernetes-validations:
                              - message: Talos runs Linux containers
                                reason: FieldValueForbidden
                                rule: "false"
                            windows:
                              description: 'Rejected: Talos runs Linux containers.'
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                              x-kubernetes-validations:
                              - message: Talos runs Linux containers
                                reason: FieldValueForbidden
                                rule: "false"
                            zos:
                              description: 'Rejected: Talos runs Linux containers.'
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                              x-kubernetes-validations:
                              - message: Talos runs Linux containers
                                reason: FieldValueForbidden
                                rule: "false"
                          type: object
                      type: object
                    criCustomizationConfig:
                      description: Adds to containerd's configuration (Talos 1.14).
                      properties:
                        content:
                          maxLength: 262144
                          type: string
                        contentFrom:
                          properties:
                            configMapKeyRef:
                              properties:
                                key:
                                  maxLength: 253
                                  pattern: ^[-._a-zA-Z0-9]+$
                                  type: string
                                name:
                                  maxLength: 253
                                  pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                  type: string
                              required:
                              - key
                              - name
                              type: object
                            secretKeyRef:
                              properties:
                                key:
                                  maxLength: 253
                                  pattern: ^[-._a-zA-Z0-9]+$
                                  type: string
                                name:
                                  maxLength: 253
                                  pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                  type: string
                              required:
                              - key
                              - name
                              type: object
                          type: object
                          x-kubernetes-validations:
                          - message: set exactly one of secretKeyRef and configMapKeyRef
                            rule: has(self.secretKeyRef)!=has(self.configMapKeyRef)
                        name:
                          maxLength: 1024
                          minLength: 1
                          type: string
                      required:
                      - name
                      type: object
                      x-kubernetes-validations:
                      - message: set one of content and contentFrom
                        rule: '!has(self.content)||!has(self.contentFrom)'
                    dhcpv4Config:
                      description: Requests IPv4 addresses by DHCP on a link.
                      properties:
                        clientIdentifier:
                          enum:
                          - none
                          - mac
                          - duid
                          type: string
                        duidRaw:
                          maxLength: 400
                          pattern: ^([0-9a-fA-F]{2}:)*[0-9a-fA-F]{2}$|\$\(
                          type: string
                        ignoreHostname:
                          type: boolean
                        ignoreRoutes:
                          type: boolean
                        name:
                          maxLength: 1024
                          minLength: 1
                          type: string
                        routeMetric:
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                      required:
                      - name
                      type: object
                    dhcpv6Config:
                      description: Requests IPv6 addresses by DHCP on a link.
                      properties:
                        clientIdentifier:
                          enum:
                          - none
                          - mac
                          - duid
                          type: string
                        duidRaw:
                          maxLength: 400
                          pattern: ^([0-9a-fA-F]{2}:)*[0-9a-fA-F]{2}$|\$\(
                          type: string
                        ignoreHostname:
                          type: boolean
                        name:
                          maxLength: 1024
                          minLength: 1
                          type: string
                        routeMetric:
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                      required:
                      - name
                      type: object
                    discoveryServiceConfig:
                      description: Sets the discovery service for cluster members
                        (Talos 1.14).
                      properties:
                        endpoint:
                          maxLength: 1024
                          minLength: 1
                          type: string
                          x-kubernetes-validations:
                          - message: the URL must not contain credentials; write any
                              other @ as %40
                            reason: FieldValueForbidden
                            rule: '!self.contains(''@'')'
                        name:
                          maxLength: 1024
                          minLength: 1
                          type: string
                      required:
                      - name
                      type: object
                    dummyLinkConfig:
                      description: Adds a dummy link.
                      properties:
                        addresses:
                          items:
                            properties:
                              address:
                                maxLength: 64
                                pattern: ^[0-9a-fA-F:.]+/[0-9]{1,3}$|\$\(
                                type: string
                              routePriority:
                                maximum: 4294967295
                                minimum: 0
                                type: integer
                            type: object
                          maxItems: 128
                          type: array
                        hardwareAddr:
                          maxLength: 400
                          pattern: ^([0-9a-fA-F]{2}:)*[0-9a-fA-F]{2}$|\$\(
                          type: string
                        mtu:
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                        multicast:
                          type: boolean
                        name:
                          maxLength: 1024
                          minLength: 1
                          type: string
                        routes:
                          items:
                            properties:
                              destination:
                                maxLength: 64
                                pattern: ^[0-9a-fA-F:.]+/[0-9]{1,3}$|\$\(
                                type: string
                              gateway:
                                maxLength: 64
                                pattern: ^[0-9a-fA-F:.]+(%[0-9A-Za-z._-]+)?$|\$\(
                                type: string
                              metric:
                                maximum: 4294967295
                                minimum: 0
                                type: integer
                              mtu:
                                maximum: 4294967295
                                minimum: 0
                                type: integer
                              source:
                                maxLength: 64
                                pattern: ^[0-9a-fA-F:.]+(%[0-9A-Za-z._-]+)?$|\$\(
                                type: string
                              table:
                                pattern: ^(unspec|default|main|local|[0-9]{1,10})$
                                x-kubernetes-int-or-string: true
                            type: object
                          maxItems: 128
                          type: array
                        up:
                          type: boolean
                      required:
                      - name
                      type: object
                    environmentConfig:
                      description: Sets environment variables of Talos' services,
                        such as proxies (Talos 1.13).
                      properties:
                        variables:
                          additionalProperties:
                            type: string
                          maxProperties: 256
                          type: object
                        variablesFrom:
                          additionalProperties:
                            properties:
                              configMapKeyRef:
                                properties:
                                  key:
                                    maxLength: 253
                                    pattern: ^[-._a-zA-Z0-9]+$
                                    type: string
                                  name:
                                    maxLength: 253
                                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                    type: string
                                required:
                                - key
                                - name
                                type: object
                              secretKeyRef:
                                properties:
                                  key:
                                    maxLength: 253
                                    pattern: ^[-._a-zA-Z0-9]+$
                                    type: string
                                  name:
                                    maxLength: 253
                                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                    type: string
                                required:
                                - key
                                - name
                                type: object
                            type: object
                            x-kubernetes-validations:
                            - message: set exactly one of secretKeyRef and configMapKeyRef
                              rule: has(self.secretKeyRef)!=has(self.configMapKeyRef)
                          maxProperties: 64
                          type: object
                      type: object
                    etcFileConfig:
                      description: Writes a file in /etc (Talos 1.14).
                      properties:
                        contents:
                          maxLength: 262144
                          type: string
                        contentsFrom:
                          properties:
                            configMapKeyRef:
                              properties:
                                key:
                                  maxLength: 253
                                  pattern: ^[-._a-zA-Z0-9]+$
                                  type: string
                                name:
                                  maxLength: 253
                                  pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                  type: string
                              required:
                              - key
                              - name
                              type: object
                            secretKeyRef:
                              properties:
                                key:
                                  maxLength: 253
                                  pattern: ^[-._a-zA-Z0-9]+$
                                  type: string
                                name:
                                  maxLength: 253
                                  pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                  type: string
                              required:
                              - key
                              - name
                              type: object
                          type: object
                          x-kubernetes-validations:
                          - message: set exactly one of secretKeyRef and configMapKeyRef
                            rule: has(self.secretKeyRef)!=has(self.configMapKeyRef)
                        mode:
                          maximum: 4095
                          minimum: 0
                          type: integer
                        name:
                          maxLength: 1024
                          minLength: 1
                          type: string
                      required:
                      - name
                      type: object
                      x-kubernetes-validations:
                      - message: set one of contents and contentsFrom
                        rule: '!has(self.contents)||!has(self.contentsFrom)'
                    ethernetConfig:
                      description: 'Tunes a network card: offloads, rings, channels,
                        wake on LAN.'
                      properties:
                        channels:
                          properties:
                            combined:
                              maximum: 4294967295
                              minimum: 0
                              type: integer
                            other:
                              maximum: 4294967295
                              minimum: 0
                              type: integer
                            rx:
                              maximum: 4294967295
                              minimum: 0
                              type: integer
                            tx:
                              maximum: 4294967295
                              minimum: 0
                              type: integer
                          type: object
                        features:
                          additionalProperties:
                            type: boolean
                          maxProperties: 256
                          type: object
                        name:
                          maxLength: 1024
                          minLength: 1
                          type: string
                        rings:
                          properties:
                            cqe-size:
                              maximum: 4294967295
                              minimum: 0
                              type: integer
                            rx:
                              maximum: 4294967295
                              minimum: 0
                              type: integer
                            rx-buf-len:
                              maximum: 4294967295
                              minimum: 0
                              type: integer
                            rx-jumbo:
                              maximum: 4294967295
                              minimum: 0
                              type: integer
                            rx-mini:
                              maximum: 4294967295
                              minimum: 0
                              type: integer
                            rx-push:
                              type: boolean
                            tcp-data-split:
                              type: boolean
                            tx:
                              maximum: 4294967295
                              minimum: 0
                              type: integer
                            tx-push:
                              type: boolean
                            tx-push-buf-len:
                              maximum: 4294967295
                              minimum: 0
                              type: integer
                          type: object
                        wakeOnLan:
                          items:
                            enum:
                            - phy
                            - unicast
                            - multicast
                            - broadcast
                            - magic
                            - magicsecure
                            - filter
                            type: string
                          maxItems: 128
                          type: array
                      required:
                      - name
                      type: object
                    eventSinkConfig:
                      description: Sends Talos' events to an endpoint.
                      properties:
                        endpoint:
                          maxLength: 1024
                          type: string
                      type: object
                    existingVolumeConfig:
                      description: Mounts an existing partition, at /var/mnt/<name>.
                      properties:
                        discovery:
                          properties:
                            volumeSelector:
                              properties:
                                match:
                                  maxLength: 4096
                                  minLength: 1
                                  type: string
                              type: object
                          type: object
                        mount:
                          properties:
                            disableAccessTime:
                              type: boolean
                            readOnly:
                              type: boolean
                            secure:
                              type: boolean
                          type: object
                        name:
                          maxLength: 1024
                          minLength: 1
                          type: string
                        scrub:
                          properties:
                            enabled:
                              type: boolean
                            interval:
                              maxLength: 64
                              pattern: ^(\d+(\.\d+)?([num]?s|m|h))+$
                              type: string
                          type: object
                        trim:
                          properties:
                            enabled:
                              type: boolean
                            interval:
                              maxLength: 64
                              pattern: ^(\d+(\.\d+)?([num]?s|m|h))+$
                              type: string
                          type: object
                      required:
                      - name
                      type: object
                    extensionServiceConfig:
                      description: Configures the service of a system extension.
                      properties:
                        configFiles:
                          items:
                            properties:
                              content:
                                maxLength: 262144
                                type: string
                              contentFrom:
                                properties:
                                  configMapKeyRef:
                                    properties:
                                      key:
                                        maxLength: 253
                                        pattern: ^[-._a-zA-Z0-9]+$
                                        type: string
                                      name:
                                        maxLength: 253
                                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                        type: string
                                    required:
                                    - key
                                    - name
                                    type: object
                                  secretKeyRef:
                                    properties:
                                      key:
                                        maxLength: 253
                                        pattern: ^[-._a-zA-Z0-9]+$
                                        type: string
                                      name:
                                        maxLength: 253
                                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                        type: string
                                    required:
                                    - key
                                    - name
                                    type: object
                                type: object
                                x-kubernetes-validations:
                                - message: set exactly one of secretKeyRef and configMapKeyRef
                                  rule: has(self.secretKeyRef)!=has(self.configMapKeyRef)
                              mountPath:
                                maxLength: 1024
                                type: string
                            type: object
                            x-kubernetes-validations:
                            - message: set one of content and contentFrom
                              rule: '!has(self.content)||!has(self.contentFrom)'
                          maxItems: 128
                          type: array
                        environment:
                          items:
                            maxLength: 1024
                            type: string
                          maxItems: 128
                          type: array
                        environmentFrom:
                          additionalProperties:
                            properties:
                              configMapKeyRef:
                                properties:
                                  key:
                                    maxLength: 253
                                    pattern: ^[-._a-zA-Z0-9]+$
                                    type: string
                                  name:
                                    maxLength: 253
                                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                    type: string
                                required:
                                - key
                                - name
                                type: object
                              secretKeyRef:
                                properties:
                                  key:
                                    maxLength: 253
                                    pattern: ^[-._a-zA-Z0-9]+$
                                    type: string
                                  name:
                                    maxLength: 253
                                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                    type: string
                                required:
                                - key
                                - name
                                type: object
                            type: object
                            x-kubernetes-validations:
                            - message: set exactly one of secretKeyRef and configMapKeyRef
                              rule: has(self.secretKeyRef)!=has(self.configMapKeyRef)
                          maxProperties: 64
                          type: object
                        name:
                          maxLength: 1024
                          minLength: 1
                          type: string
                      required:
                      - name
                      type: object
                    externalVolumeConfig:
                      description: Mounts a volume from outside the machine, at /var/mnt/<name>
                        (Talos 1.13).
                      properties:
                        filesystemType:
                          enum:
                          - none
                          - xfs
                          - ext4
                          - virtiofs
                          - btrfs
                          type: string
                        mount:
                          properties:
                            disableAccessTime:
                              type: boolean
                            readOnly:
                              type: boolean
                            secure:
                              type: boolean
                            virtiofs:
                              properties:
                                tag:
                                  maxLength: 1024
                                  type: string
                              type: object
                          type: object
                        name:
                          maxLength: 1024
                          minLength: 1
                          type: string
                      required:
                      - name
                      type: object
                    filesystemScrubConfig:
                      description: Schedules checks of filesystems (Talos 1.14).
                      properties:
                        interval:
                          maxLength: 64
                          pattern: ^(\d+(\.\d+)?([num]?s|m|h))+$
                          type: string
                      type: object
                    filesystemTrimConfig:
                      description: Schedules discarding of unused blocks (Talos 1.14).
                      properties:
                        interval:
                          maxLength: 64
                          pattern: ^(\d+(\.\d+)?([num]?s|m|h))+$
                          type: string
                      type: object
                    hcloudVIPConfig:
                      description: Shares a virtual IP address of Hetzner Cloud between
                        control-plane machines.
                      properties:
                        apiToken:
                          description: 'Rejected: a credential; use apiTokenSecretRef.'
                          type: string
                          x-kubernetes-validations:
                          - message: a credential; use apiTokenSecretRef
                            reason: FieldValueForbidden
                            rule: "false"
                        apiTokenSecretRef:
                          properties:
                            key:
                              maxLength: 253
                              pattern: ^[-._a-zA-Z0-9]+$
                              type: string
                            name:
                              maxLength: 253
                              pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                              type: string
                          required:
                          - key
                          - name
                          type: object
                        link:
                          maxLength: 1024
                          type: string
                        name:
                          maxLength: 1024
                          minLength: 1
                          type: string
                      required:
                      - name
                      type: object
                    hostnameConfig:
                      description: Sets the hostname, or how Talos derives one.
                      properties:
                        auto:
                          enum:
                          - "off"
                          - talos-addr
                          - stable
                          type: string
                        hostname:
                          maxLength: 1024
                          type: string
                      type: object
                    httpProbeConfig:
                      description: Marks the network as up only while a URL answers
                        (Talos 1.14).
                      properties:
                        failureThreshold:
                          type: integer
                        interval:
                          maxLength: 64
                          pattern: ^(\d+(\.\d+)?([num]?s|m|h))+$
                          type: string
                        name:
                          maxLength: 1024
                          minLength: 1
                          type: string
                        timeout:
                          maxLength: 64
                          pattern: ^(\d+(\.\d+)?([num]?s|m|h))+$
                          type: string
                        url:
                          maxLength: 1024
                          minLength: 1
                          type: string
                          x-kubernetes-validations:
                          - message: the URL must not contain credentials; write any
                              other @ as %40
                            reason: FieldValueForbidden
                            rule: '!self.contains(''@'')'
                      required:
                      - name
                      type: object
                    imageCacheConfig:
                      description: Enables the on-disk image cache (Talos 1.14).
                      properties:
                        local:
                          properties:
                            enabled:
                              type: boolean
                          type: object
                      type: object
                    imageVerificationConfig:
                      description: Sets whose signatures images must have (Talos 1.13).
                      properties:
                        rules:
                          items:
                            properties:
                              deny:
                                type: boolean
                              image:
                                maxLength: 1024
                                type: string
                              keyless:
                                properties:
                                  issuer:
                                    maxLength: 1024
                                    type: string
                                  subject:
                                    maxLength: 1024
                                    type: string
                                  subjectRegex:
                                    maxLength: 1024
                                    type: string
                                type: object
                              publicKey:
                                properties:
                                  certificate:
                                    maxLength: 65536
                                    type: string
                                type: object
                              skip:
                                type: boolean
                            type: object
                          maxItems: 128
                          type: array
                      type: object
                    kernelModuleConfig:
                      description: Loads a kernel module (Talos 1.14).
                      properties:
                        name:
                          maxLength: 1024
                          minLength: 1
                          type: string
                        parameters:
                          items:
                            maxLength: 1024
                            type: string
                          maxItems: 128
                          type: array
                      required:
                      - name
                      type: object
                    kind:
                      description: The kind of the document. Its content stands in
                        the field of the same name.
                      enum:
                      - BGPInstanceConfig
                      - BlackholeRouteConfig
                      - BondConfig
                      - BridgeConfig
                      - CRIBaseRuntimeSpecConfig
                      - CRICustomizationConfig
                      - Config
                      - ContainerConfig
                      - DHCPv4Config
                      - DHCPv6Config
                      - DiscoveryServiceConfig
                      - DummyLinkConfig
                      - EnvironmentConfig
                      - EtcFileConfig
                      - EthernetConfig
                      - EventSinkConfig
                      - ExistingVolumeConfig
                      - ExtensionServiceConfig
                      - ExternalVolumeConfig
                      - FilesystemScrubConfig
                      - FilesystemTrimConfig
                      - HCloudVIPConfig
                      - HTTPProbeConfig
                      - HostnameConfig
                      - ImageCacheConfig
                      - ImageVerificationConfig
                      - KernelModuleConfig
                      - KmsgLogConfig
                      - KubeAPIServerConfig
                      - KubeAdmissionControlConfig
                      - KubeAuditPolicyConfig
                      - KubeAuthenticationConfig
                      - KubeAuthorizerConfig
                      - KubeControllerManagerConfig
                      - KubeCoreDNSConfig
                      - KubeCredentialProviderConfig
                      - KubeExternalManifestConfig
                      - KubeFlannelCNIConfig
                      - KubeInlineManifestConfig
                      - KubeNetworkConfig
                      - KubeNodeConfig
                      - KubePrismConfig
                      - KubeProxyConfig
                      - KubeSchedulerConfig
                      - KubeSpanConfig
                      - KubeSpanEndpointsConfig
                      - KubeStaticPodConfig
                      - KubeTalosAPIAccessConfig
                      - KubeletConfig
                      - LVMLogicalVolumeConfig
                      - LVMVolumeGroupConfig
                      - Layer2VIPConfig
                      - LinkAliasConfig
                      - LinkConfig
                      - NetworkDefaultActionConfig
                      - NetworkRuleConfig
                      - OOMConfig
                      - PCIDriverRebindConfig
                      - RAIDArrayConfig
                      - RawVolumeConfig
                      - RegistryAuthConfig
                      - RegistryMirrorConfig
                      - RegistryTLSConfig
                      - ResolverConfig
                      - RoutingRuleConfig
                      - SecurityProfileConfig
                      - StaticHostConfig
                      - SwapVolumeConfig
                      - SysctlConfig
                      - SysfsConfig
                      - TCPProbeConfig
                      - TimeSyncConfig
                      - TrustedRootsConfig
                      - UdevRulesConfig
                      - UnattendedInstallConfig
                      - UserVolumeConfig
                      - VLANConfig
                      - VRFConfig
                      - VethConfig
                      - VolumeConfig
                      - WatchdogTimerConfig
                      - WireguardConfig
                      - ZswapConfig
                      maxLength: 28
                      type: string
                    kmsgLogConfig:
                      description: Sends the kernel's log to an endpoint.
                      properties:
                        name:
                          maxLength: 1024
                          minLength: 1
                          type: string
                        url:
                          maxLength: 1024
                          minLength: 1
                          type: string
                          x-kubernetes-validations:
                          - message: the URL must not contain credentials; write any
                              other @ as %40
                            reason: FieldValueForbidden
                            rule: '!self.contains(''@'')'
                      required:
                      - name
                      type: object
                    kubeAPIServerConfig:
                      description: Sets up the Kubernetes API server (Talos 1.14).
                      properties:
                        apiPort:
                          type: integer
                        certExtraSANs:
                          items:
                            maxLength: 1024
                            type: string
                          maxItems: 128
                          type: array
                        env:
                          additionalProperties:
                            type: string
                          maxProperties: 256
                          type: object
                        envFrom:
                          additionalProperties:
                            properties:
                              configMapKeyRef:
                                properties:
                                  key:
                                    maxLength: 253
                                    pattern: ^[-._a-zA-Z0-9]+$
                                    type: string
                                  name:
                                    maxLength: 253
                                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                    type: string
                                required:
                                - key
                                - name
                                type: object
                              secretKeyRef:
                                properties:
                                  key:
                                    maxLength: 253
                                    pattern: ^[-._a-zA-Z0-9]+$
                                    type: string
                                  name:
                                    maxLength: 253
                                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                    type: string
                                required:
                                - key
                                - name
                                type: object
                            type: object
                            x-kubernetes-validations:
                            - message: set exactly one of secretKeyRef and configMapKeyRef
                              rule: has(self.secretKeyRef)!=has(self.configMapKeyRef)
                          maxProperties: 64
                          type: object
                        extraArgs:
                          additionalProperties:
                            items:
                              maxLength: 4096
                              type: string
                            maxItems: 128
                            type: array
                          maxProperties: 256
                          type: object
                        image:
                          maxLength: 1024
                          type: string
                        resources:
                          properties:
                            limits:
                              additionalProperties:
                                pattern: ^[+-]?([0-9]+\.?[0-9]*|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]+)?$
                                x-kubernetes-int-or-string: true
                              maxProperties: 256
                              type: object
                            requests:
                              additionalProperties:
                                pattern: ^[+-]?([0-9]+\.?[0-9]*|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]+)?$
                                x-kubernetes-int-or-string: true
                              maxProperties: 256
                              type: object
                          type: object
                        startupProbes:
                          type: boolean
                      type: object
                    kubeAdmissionControlConfig:
                      description: Configures an admission plugin of the Kubernetes
                        API server (Talos 1.14).
                      properties:
                        configuration:
                          properties:
                            apiVersion:
                              enum:
                              - pod-security.admission.config.k8s.io/v1
                              - pod-security.admission.config.k8s.io/v1beta1
                              - pod-security.admission.config.k8s.io/v1alpha1
                              type: string
                            defaults:
                              properties:
                                audit:
                                  type: string
                                audit-version:
                                  type: string
                                enforce:
                                  type: string
                                enforce-version:
                                  type: string
                                warn:
                                  type: string
                                warn-version:
                                  type: string
                              type: object
                            exemptions:
                              properties:
                                namespaces:
                                  items:
                                    type: string
                                  type: array
                                runtimeClasses:
                                  items:
                                    type: string
                                  type: array
                                usernames:
                                  items:
                                    type: string
                                  type: array
                              type: object
                            kind:
                              enum:
                              - PodSecurityConfiguration
                              type: string
                          type: object
                        configurationFrom:
                          properties:
                            configMapKeyRef:
                              properties:
                                key:
                                  maxLength: 253
                                  pattern: ^[-._a-zA-Z0-9]+$
                                  type: string
                                name:
                                  maxLength: 253
                                  pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                  type: string
                              required:
                              - key
                              - name
                              type: object
                            secretKeyRef:
                              properties:
                                key:
                                  maxLength: 253
                                  pattern: ^[-._a-zA-Z0-9]+$
                                  type: string
                                name:
                                  maxLength: 253
                                  pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                  type: string
                              required:
                              - key
                              - name
                              type: object
                          type: object
                          x-kubernetes-validations:
                          - message: set exactly one of secretKeyRef and configMapKeyRef
                            rule: has(self.secretKeyRef)!=has(self.configMapKeyRef)
                        name:
                          maxLength: 63
                          minLength: 1
                          type: string
                      required:
                      - name
                      type: object
                      x-kubernetes-validations:
                      - message: set one of configuration and configurationFrom
                        rule: '!has(self.configuration)||!has(self.configurationFrom)'
                      - message: 'configuration: only for PodSecurity; use configurationFrom'
                        reason: FieldValueForbidden
                        rule: '!has(self.configuration)||has(self.name)&&self.name
                          in [''PodSecurity'']'
                    kubeAuditPolicyConfig:
                      description: Sets what the Kubernetes API server writes to its
                        audit log (Talos 1.14).
                      properties:
                        configuration:
                          properties:
                            apiVersion:
                              enum:
                              - audit.k8s.io/v1
                              type: string
                            kind:
                              enum:
                              - Policy
                              type: string
                            metadata:
                              description: 'Rejected: has no effect in an audit policy;
                                leave it out.'
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                              x-kubernetes-validations:
                              - message: has no effect in an audit policy; leave it
                                  out
                                reason: FieldValueForbidden
                                rule: "false"
                            omitManagedFields:
                              type: boolean
                            omitStages:
                              items:
                                enum:
                                - RequestReceived
                                - ResponseStarted
                                - ResponseComplete
                                - Panic
                                type: string
                              type: array
                            rules:
                              items:
                                properties:
                                  level:
                                    enum:
                                    - None
                                    - Metadata
                                    - Request
                                    - RequestResponse
                                    type: string
                                  namespaces:
                                    items:
                                      type: string
                                    type: array
                                  nonResourceURLs:
                                    items:
                                      type: string
                                    type: array
                                  omitManagedFields:
                                    type: boolean
                                  omitStages:
                                    items:
                                      enum:
                                      - RequestReceived
                                      - ResponseStarted
                                      - ResponseComplete
                                      - Panic
                                      type: string
                                    type: array
                                  resources:
                                    items:
                                      properties:
                                        group:
                                          type: string
                                        resourceNames:
                                          items:
                                            type: string
                                          type: array
                                        resources:
                                          items:
                                            type: string
                                          type: array
                                      type: object
                                    type: array
                                  userGroups:
                                    items:
                                      type: string
                                    type: array
                                  users:
                                    items:
                                      type: string
                                    type: array
                                  verbs:
                                    items:
                                      type: string
                                    type: array
                                type: object
                              type: array
                          required:
                          - apiVersion
                          - kind
                          type: object
                      type: object
                    kubeAuthenticationConfig:
                      description: Sets the authenticators of the Kubernetes API server,
                        such as OIDC issuers (Talos 1.14).
                      properties:
                        configuration:
                          properties:
                            anonymous:
                              properties:
                                conditions:
                                  items:
                                    properties:
                                      path:
                                        type: string
                                    type: object
                                  type: array
                                enabled:
                                  type: boolean
                              type: object
                            apiVersion:
                              enum:
                              - apiserver.config.k8s.io/v1
                              - apiserver.config.k8s.io/v1beta1
                              - apiserver.config.k8s.io/v1alpha1
                              type: string
                            jwt:
                              items:
                                properties:
                                  claimMappings:
                                    properties:
                                      extra:
                                        items:
                                          properties:
                                            key:
                                              type: string
                                            valueExpression:
                                              maxLength: 10240
                                              type: string
                                          type: object
                                        type: array
                                      groups:
                                        properties:
                                          claim:
                                            type: string
                                          expression:
                                            maxLength: 10240
                                            type: string
                                          prefix:
                                            type: string
                                        type: object
                                      uid:
                                        properties:
                                          claim:
                                            type: string
                                          expression:
                                            maxLength: 10240
                                            type: string
                                        type: object
                                      username:
                                        properties:
                                          claim:
                                            type: string
                                          expression:
                                            maxLength: 10240
                                            type: string
                                          prefix:
                                            type: string
                                        type: object
                                    type: object
                                  claimValidationRules:
                                    items:
                                      properties:
                                        claim:
                                          type: string
                                        expression:
                                          maxLength: 10240
                                          type: string
                                        message:
                                          type: string
                                        requiredValue:
                                          type: string
                                      type: object
                                    type: array
                                  issuer:
                                    properties:
                                      audienceMatchPolicy:
                                        enum:
                                        - MatchAny
                                        type: string
                                      audiences:
                                        items:
                                          type: string
                                        type: array
                                      certificateAuthority:
                                        maxLength: 65536
                                        type: string
                                      discoveryURL:
                                        type: string
                                      egressSelectorType:
                                        enum:
                                        - controlplane
                                        - cluster
                                        type: string
                                      url:
                                        type: string
                                    type: object
                                  userValidationRules:
                                    items:
                                      properties:
                                        expression:
                                          maxLength: 10240
                                          type: string
                                        message:
                                          type: string
                                      type: object
                                    type: array
                                type: object
                              type: array
                            kind:
                              enum:
                              - AuthenticationConfiguration
                              type: string
                          type: object
                      type: object
                    kubeAuthorizerConfig:
                      description: Adds an authorizer to the Kubernetes API server
                        (Talos 1.14).
                      properties:
                        name:
                          maxLength: 1024
                          minLength: 1
                          type: string
                        type:
                          maxLength: 1024
                          type: string
                        webhook:
                          properties:
                            authorizedTTL:
                              maxLength: 64
                              pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                              type: string
                            cacheAuthorizedRequests:
                              type: boolean
                            cacheUnauthorizedRequests:
                              type: boolean
                            connectionInfo:
                              properties:
                                kubeConfigFile:
                                  type: string
                                type:
                                  type: string
                              type: object
                            failurePolicy:
                              type: string
                            matchConditionSubjectAccessReviewVersion:
                              type: string
                            matchConditions:
                              items:
                                properties:
                                  expression:
                                    maxLength: 10240
                                    type: string
                                type: object
                              type: array
                            subjectAccessReviewVersion:
                              type: string
                            timeout:
                              maxLength: 64
                              pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                              type: string
                            unauthorizedTTL:
                              maxLength: 64
                              pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                              type: string
                          type: object
                      required:
                      - name
                      type: object
                    kubeControllerManagerConfig:
                      description: Sets up the Kubernetes controller manager (Talos
                        1.14).
                      properties:
                        enabled:
                          type: boolean
                        env:
                          additionalProperties:
                            type: string
                          maxProperties: 256
                          type: object
                        envFrom:
                          additionalProperties:
                            properties:
                              configMapKeyRef:
                                properties:
                                  key:
                                    maxLength: 253
                                    pattern: ^[-._a-zA-Z0-9]+$
                                    type: string
                                  name:
                                    maxLength: 253
                                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                    type: string
                                required:
                                - key
                                - name
                                type: object
                              secretKeyRef:
                                properties:
                                  key:
                                    maxLength: 253
                                    pattern: ^[-._a-zA-Z0-9]+$
                                    type: string
                                  name:
                                    maxLength: 253
                                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                    type: string
                                required:
                                - key
                                - name
                                type: object
                            type: object
                            x-kubernetes-validations:
                            - message: set exactly one of secretKeyRef and configMapKeyRef
                              rule: has(self.secretKeyRef)!=has(self.configMapKeyRef)
                          maxProperties: 64
                          type: object
                        extraArgs:
                          additionalProperties:
                            items:
                              maxLength: 4096
                              type: string
                            maxItems: 128
                            type: array
                          maxProperties: 256
                          type: object
                        image:
                          maxLength: 1024
                          type: string
                        resources:
                          properties:
                            limits:
                              additionalProperties:
                                pattern: ^[+-]?([0-9]+\.?[0-9]*|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]+)?$
                                x-kubernetes-int-or-string: true
                              maxProperties: 256
                              type: object
                            requests:
                              additionalProperties:
                                pattern: ^[+-]?([0-9]+\.?[0-9]*|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]+)?$
                                x-kubernetes-int-or-string: true
                              maxProperties: 256
                              type: object
                          type: object
                      type: object
                    kubeCoreDNSConfig:
                      description: Sets up CoreDNS (Talos 1.14).
                      properties:
                        enabled:
                          type: boolean
                        image:
                          maxLength: 1024
                          type: string
                      type: object
                    kubeCredentialProviderConfig:
                      description: Sets where the kubelet gets credentials for images
                        from (Talos 1.14).
                      properties:
                        configuration:
                          properties:
                            apiVersion:
                              enum:
                              - kubelet.config.k8s.io/v1
                              type: string
                            kind:
                              enum:
                              - CredentialProviderConfig
                              type: string
                            providers:
                              items:
                                properties:
                                  apiVersion:
                                    type: string
                                  args:
                                    items:
                                      type: string
                                    type: array
                                  defaultCacheDuration:
                                    maxLength: 64
                                    pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                                    type: string
                                  env:
                                    items:
                                      properties:
                                        name:
                                          type: string
                                        value:
                                          type: string
                                        valueFrom:
                                          properties:
                                            configMapKeyRef:
                                              properties:
                                                key:
                                                  maxLength: 253
                                                  pattern: ^[-._a-zA-Z0-9]+$
                                                  type: string
                                                name:
                                                  maxLength: 253
                                                  pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                                  type: string
                                              required:
                                              - key
                                              - name
                                              type: object
                                            secretKeyRef:
                                              properties:
                                                key:
                                                  maxLength: 253
                                                  pattern: ^[-._a-zA-Z0-9]+$
                                                  type: string
                                                name:
                                                  maxLength: 253
                                                  pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                                  type: string
                                              required:
                                              - key
                                              - name
                                              type: object
                                          type: object
                                          x-kubernetes-validations:
                                          - message: set exactly one of secretKeyRef
                                              and configMapKeyRef
                                            rule: has(self.secretKeyRef)!=has(self.configMapKeyRef)
                                      type: object
                                      x-kubernetes-validations:
                                      - message: set one of value and valueFrom
                                        rule: '!has(self.value)||!has(self.valueFrom)'
                                    type: array
                                  matchImages:
                                    items:
                                      type: string
                                    type: array
                                  name:
                                    type: string
                                  tokenAttributes:
                                    properties:
                                      cacheType:
                                        enum:
                                        - Token
                                        - ServiceAccount
                                        type: string
                                      optionalServiceAccountAnnotationKeys:
                                        items:
                                          type: string
                                        type: array
                                      requireServiceAccount:
                                        type: boolean
                                      requiredServiceAccountAnnotationKeys:
                                        items:
                                          type: string
                                        type: array
                                      serviceAccountTokenAudience:
                                        type: string
                                    type: object
                                type: object
                              type: array
                          required:
                          - apiVersion
                          - kind
                          type: object
                      type: object
                    kubeExternalManifestConfig:
                      description: Applies Kubernetes manifests from a URL (Talos
                        1.14).
                      properties:
                        headers:
                          additionalProperties:
                            type: string
                          maxProperties: 256
                          type: object
                        headersFrom:
                          additionalProperties:
                            properties:
                              configMapKeyRef:
                                properties:
                                  key:
                                    maxLength: 253
                                    pattern: ^[-._a-zA-Z0-9]+$
                                    type: string
                                  name:
                                    maxLength: 253
                                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                    type: string
                                required:
                                - key
                                - name
                                type: object
                              secretKeyRef:
                                properties:
                                  key:
                                    maxLength: 253
                                    pattern: ^[-._a-zA-Z0-9]+$
                                    type: string
                                  name:
                                    maxLength: 253
                                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                    type: string
                                required:
                                - key
                                - name
                                type: object
                            type: object
                            x-kubernetes-validations:
                            - message: set exactly one of secretKeyRef and configMapKeyRef
                              rule: has(self.secretKeyRef)!=has(self.configMapKeyRef)
                          maxProperties: 64
                          type: object
                        name:
                          maxLength: 1024
                          minLength: 1
                          type: string
                        url:
                          maxLength: 1024
                          minLength: 1
                          type: string
                          x-kubernetes-validations:
                          - message: the URL must not contain credentials; write any
                              other @ as %40
                            reason: FieldValueForbidden
                            rule: '!self.contains(''@'')'
                      required:
                      - name
                      type: object
                    kubeFlannelCNIConfig:
                      description: Sets up the pod network flannel (Talos 1.14).
                      properties:
                        backendExtraConfig:
                          properties:
                            AccessKeyID:
                              description: 'Rejected: a credential; use AccessKeyIDSecretRef.'
                              type: string
                              x-kubernetes-validations:
                              - message: a credential; use AccessKeyIDSecretRef
                                reason: FieldValueForbidden
                                rule: "false"
                            AccessKeyIDSecretRef:
                              properties:
                                key:
                                  maxLength: 253
                                  pattern: ^[-._a-zA-Z0-9]+$
                                  type: string
                                name:
                                  maxLength: 253
                                  pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                  type: string
                              required:
                              - key
                              - name
                              type: object
                            AccessKeySecret:
                              description: 'Rejected: a credential; use AccessKeySecretSecretRef.'
                              type: string
                              x-kubernetes-validations:
                              - message: a credential; use AccessKeySecretSecretRef
                                reason: FieldValueForbidden
                                rule: "false"
                            AccessKeySecretSecretRef:
                              properties:
                                key:
                                  maxLength: 253
                                  pattern: ^[-._a-zA-Z0-9]+$
                                  type: string
                                name:
                                  maxLength: 253
                                  pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                  type: string
                              required:
                              - key
                              - name
                              type: object
                            DirectRouting:
                              type: boolean
                            ESPProposal:
                              type: string
                            GBP:
                              type: boolean
                            Learning:
                              type: boolean
                            ListenPort:
                              maximum: 65535
                              minimum: 0
                              type: integer
                            ListenPortV6:
                              maximum: 65535
                              minimum: 0
                              type: integer
                            MTU:
                              description: 'Rejected: use backendMTU.'
                              type: integer
                              x-kubernetes-validations:
                              - message: use backendMTU
                                reason: FieldValueForbidden
                                rule: "false"
                            Mode:
                              enum:
                              - separate
                              - auto
                              - ipv4
                              - ipv6
                              type: string
                            PSK:
                              description: 'Rejected: a credential; use PSKSecretRef.'
                              type: string
                              x-kubernetes-validations:
                              - message: a credential; use PSKSecretRef
                                reason: FieldValueForbidden
                                rule: "false"
                            PSKSecretRef:
                              properties:
                                key:
                                  maxLength: 253
                                  pattern: ^[-._a-zA-Z0-9]+$
                                  type: string
                                name:
                                  maxLength: 253
                                  pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                  type: string
                              required:
                              - key
                              - name
                              type: object
                            PersistentKeepaliveInterval:
                              format: int32
                              type: integer
                            Port:
                              description: 'Rejected: use backendPort.'
                              type: integer
                              x-kubernetes-validations:
                              - message: use backendPort
                                reason: FieldValueForbidden
                                rule: "false"
                            PostStartupCommand:
                              type: string
                            PreStartupCommand:
                              type: string
                            ShutdownCommand:
                              type: string
                            SubnetAddCommand:
                              type: string
                            SubnetRemoveCommand:
                              type: string
                            Type:
                              description: 'Rejected: use backendType.'
                              type: string
                              x-kubernetes-validations:
                              - message: use backendType
                                reason: FieldValueForbidden
                                rule: "false"
                            UDPEncap:
                              type: boolean
                            VNI:
                              format: int32
                              type: integer
                          type: object
                        backendMTU:
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                        backendPort:
                          maximum: 65535
                          minimum: 0
                          type: integer
                        backendType:
                          maxLength: 1024
                          type: string
                        extraArgs:
                          items:
                            maxLength: 1024
                            type: string
                          maxItems: 128
                          type: array
                        kubeNetworkPoliciesEnabled:
                          type: boolean
                        resources:
                          properties:
                            limits:
                              additionalProperties:
                                pattern: ^[+-]?([0-9]+\.?[0-9]*|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]+)?$
                                x-kubernetes-int-or-string: true
                              maxProperties: 256
                              type: object
                            requests:
                              additionalProperties:
                                pattern: ^[+-]?([0-9]+\.?[0-9]*|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]+)?$
                                x-kubernetes-int-or-string: true
                              maxProperties: 256
                              type: object
                          type: object
                      type: object
                    kubeInlineManifestConfig:
                      description: Applies inline Kubernetes manifests (Talos 1.14).
                      properties:
                        manifest:
                          maxLength: 1048576
                          type: string
                        manifestFrom:
                          properties:
                            configMapKeyRef:
                              properties:
                                key:
                                  maxLength: 253
                                  pattern: ^[-._a-zA-Z0-9]+$
                                  type: string
                                name:
                                  maxLength: 253
                                  pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                  type: string
                              required:
                              - key
                              - name
                              type: object
                            secretKeyRef:
                              properties:
                                key:
                                  maxLength: 253
                                  pattern: ^[-._a-zA-Z0-9]+$
                                  type: string
                                name:
                                  maxLength: 253
                                  pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                  type: string
                              required:
                              - key
                              - name
                              type: object
                          type: object
                          x-kubernetes-validations:
                          - message: set exactly one of secretKeyRef and configMapKeyRef
                            rule: has(self.secretKeyRef)!=has(self.configMapKeyRef)
                        name:
                          maxLength: 1024
                          minLength: 1
                          type: string
                      required:
                      - name
                      type: object
                      x-kubernetes-validations:
                      - message: set one of manifest and manifestFrom
                        rule: '!has(self.manifest)||!has(self.manifestFrom)'
                    kubeNetworkConfig:
                      description: Sets the cluster's DNS domain and its pod and service
                        networks (Talos 1.14).
                      properties:
                        dnsDomain:
                          maxLength: 1024
                          type: string
                        nodeCIDRMaskSizeIPv4:
                          type: integer
                        nodeCIDRMaskSizeIPv6:
                          type: integer
                        podSubnets:
                          items:
                            maxLength: 64
                            pattern: ^[0-9a-fA-F:.]+/[0-9]{1,3}$|\$\(
                            type: string
                          maxItems: 128
                          type: array
                        serviceSubnets:
                          items:
                            maxLength: 64
                            pattern: ^[0-9a-fA-F:.]+/[0-9]{1,3}$|\$\(
                            type: string
                          maxItems: 128
                          type: array
                      type: object
                    kubeNodeConfig:
                      description: Sets the Kubernetes node's addresses, labels, annotations
                        and taints (Talos 1.14).
                      properties:
                        annotations:
                          additionalProperties:
                            type: string
                          maxProperties: 256
                          type: object
                        labels:
                          additionalProperties:
                            type: string
                          maxProperties: 256
                          type: object
                        nodeIP:
                          properties:
                            validSubnets:
                              items:
                                maxLength: 1024
                                type: string
                              maxItems: 128
                              type: array
                          type: object
                        registerWithFQDN:
                          type: boolean
                        skipNodeRegistration:
                          type: boolean
                        taints:
                          additionalProperties:
                            type: string
                          maxProperties: 256
                          type: object
                      type: object
                    kubePrismConfig:
                      description: Sets up the node-local load balancer for the Kubernetes
                        API (Talos 1.14).
                      properties:
                        port:
                          type: integer
                        tlsServerName:
                          maxLength: 1024
                          type: string
                      type: object
                    kubeProxyConfig:
                      description: Sets up kube-proxy (Talos 1.14).
                      properties:
                        config:
                          properties:
                            apiVersion:
                              enum:
                              - kubeproxy.config.k8s.io/v1alpha1
                              type: string
                            bindAddress:
                              type: string
                            bindAddressHardFail:
                              type: boolean
                            clientConnection:
                              properties:
                                acceptContentTypes:
                                  type: string
                                burst:
                                  format: int32
                                  type: integer
                                contentType:
                                  type: string
                                kubeconfig:
                                  type: string
                                qps:
                                  pattern: ^-?(0|[1-9][0-9]*)(\.[0-9]+)?([eE][+-]?[0-9]+)?$
                                  x-kubernetes-int-or-string: true
                              type: object
                            clusterCIDR:
                              type: string
                            configSyncPeriod:
                              maxLength: 64
                              pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                              type: string
                            conntrack:
                              properties:
                                maxPerCore:
                                  format: int32
                                  type: integer
                                min:
                                  format: int32
                                  type: integer
                                tcpBeLiberal:
                                  type: boolean
                                tcpCloseWaitTimeout:
                                  maxLength: 64
                                  pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                                  type: string
                                tcpEstablishedTimeout:
                                  maxLength: 64
                                  pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                                  type: string
                                udpStreamTimeout:
                                  maxLength: 64
                                  pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                                  type: string
                                udpTimeout:
                                  maxLength: 64
                                  pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                                  type: string
                              type: object
                            detectLocal:
                              properties:
                                bridgeInterface:
                                  type: string
                                interfaceNamePrefix:
                                  type: string
                              type: object
                            detectLocalMode:
                              type: string
                            enableProfiling:
                              type: boolean
                            featureGates:
                              additionalProperties:
                                type: boolean
                              type: object
                            healthzBindAddress:
                              type: string
                            hostnameOverride:
                              type: string
                            iptables:
                              properties:
                                localhostNodePorts:
                                  type: boolean
                                masqueradeAll:
                                  type: boolean
                                masqueradeBit:
                                  format: int32
                                  type: integer
                                minSyncPeriod:
                                  maxLength: 64
                                  pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                                  type: string
                                syncPeriod:
                                  maxLength: 64
                                  pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                                  type: string
                              type: object
                            ipvs:
                              properties:
                                excludeCIDRs:
                                  items:
                                    type: string
                                  type: array
                                minSyncPeriod:
                                  maxLength: 64
                                  pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                                  type: string
                                scheduler:
                                  type: string
                                strictARP:
                                  type: boolean
                                syncPeriod:
                                  maxLength: 64
                                  pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                                  type: string
                                tcpFinTimeout:
                                  maxLength: 64
                                  pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                                  type: string
                                tcpTimeout:
                                  maxLength: 64
                                  pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                                  type: string
                                udpTimeout:
                                  maxLength: 64
                                  pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                                  type: string
                              type: object
                            kind:
                              enum:
                              - KubeProxyConfiguration
                              type: string
                            logging:
                              properties:
                                flushFrequency:
                                  pattern: ^(0|[1-9][0-9]*|(\d+(\.\d+)?([num]?s|m|h))+)$
                                  x-kubernetes-int-or-string: true
                                format:
                                  type: string
                                options:
                                  properties:
                                    json:
                                      properties:
                                        infoBufferSize:
                                          pattern: ^[+-]?([0-9]+\.?[0-9]*|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]+)?$
                                          x-kubernetes-int-or-string: true
                                        splitStream:
                                          type: boolean
                                      type: object
                                    text:
                                      properties:
                                        infoBufferSize:
                                          pattern: ^[+-]?([0-9]+\.?[0-9]*|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]+)?$
                                          x-kubernetes-int-or-string: true
                                        splitStream:
                                          type: boolean
                                      type: object
                                  type: object
                                verbosity:
                                  maximum: 4294967295
                                  minimum: 0
                                  type: integer
                                vmodule:
                                  items:
                                    properties:
                                      filePattern:
                                        type: string
                                      verbosity:
                                        maximum: 4294967295
                                        minimum: 0
                                        type: integer
                                    type: object
                                  type: array
                              type: object
                            metricsBindAddress:
                              type: string
                            mode:
                              type: string
                            nftables:
                              properties:
                                masqueradeAll:
                                  type: boolean
                                masqueradeBit:
                                  format: int32
                                  type: integer
                                minSyncPeriod:
                                  maxLength: 64
                                  pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                                  type: string
                                syncPeriod:
                                  maxLength: 64
                                  pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                                  type: string
                              type: object
                            nodePortAddresses:
                              items:
                                type: string
                              type: array
                            oomScoreAdj:
                              format: int32
                              type: integer
                            portRange:
                              type: string
                            showHiddenMetricsForVersion:
                              type: string
                            windowsRunAsService:
                              description: 'Rejected: for Windows only.'
                              type: boolean
                              x-kubernetes-validations:
                              - message: for Windows only
                                reason: FieldValueForbidden
                                rule: "false"
                            winkernel:
                              description: 'Rejected: for Windows only.'
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                              x-kubernetes-validations:
                              - message: for Windows only
                                reason: FieldValueForbidden
                                rule: "false"
                          type: object
                        enabled:
                          type: boolean
                        extraArgs:
                          additionalProperties:
                            items:
                              maxLength: 4096
                              type: string
                            maxItems: 128
                            type: array
                          maxProperties: 256
                          type: object
                        image:
                          maxLength: 1024
                          type: string
                        mode:
                          maxLength: 1024
                          type: string
                        resources:
                          properties:
                            limits:
                              additionalProperties:
                                pattern: ^[+-]?([0-9]+\.?[0-9]*|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]+)?$
                                x-kubernetes-int-or-string: true
                              maxProperties: 256
                              type: object
                            requests:
                              additionalProperties:
                                pattern: ^[+-]?([0-9]+\.?[0-9]*|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]+)?$
                                x-kubernetes-int-or-string: true
                              maxProperties: 256
                              type: object
                          type: object
                      type: object
                    kubeSchedulerConfig:
                      description: Sets up the Kubernetes scheduler (Talos 1.14).
                      properties:
                        config:
                          properties:
                            apiVersion:
                              enum:
                              - kubescheduler.config.k8s.io/v1
                              type: string
                            clientConnection:
                              properties:
                                acceptContentTypes:
                                  type: string
                                burst:
                                  format: int32
                                  type: integer
                                contentType:
                                  type: string
                                kubeconfig:
                                  type: string
                                qps:
                                  pattern: ^-?(0|[1-9][0-9]*)(\.[0-9]+)?([eE][+-]?[0-9]+)?$
                                  x-kubernetes-int-or-string: true
                              type: object
                            delayCacheUntilActive:
                              type: boolean
                            enableContentionProfiling:
                              type: boolean
                            enableProfiling:
                              type: boolean
                            extenders:
                              items:
                                properties:
                                  bindVerb:
                                    type: string
                                  enableHTTPS:
                                    type: boolean
                                  filterVerb:
                                    type: string
                                  httpTimeout:
                                    maxLength: 64
                                    pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                                    type: string
                                  ignorable:
                                    type: boolean
                                  managedResources:
                                    items:
                                      properties:
                                        ignoredByScheduler:
                                          type: boolean
                                        name:
                                          type: string
                                      type: object
                                    type: array
                                  nodeCacheCapable:
                                    type: boolean
                                  preemptVerb:
                                    type: string
                                  prioritizeVerb:
                                    type: string
                                  tlsConfig:
                                    properties:
                                      caData:
                                        format: byte
                                        type: string
                                      caFile:
                                        type: string
                                      certData:
                                        format: byte
                                        type: string
                                      certFile:
                                        type: string
                                      insecure:
                                        type: boolean
                                      keyData:
                                        description: 'Rejected: a credential; use
                                          keyDataSecretRef, or keyFile.'
                                        type: string
                                        x-kubernetes-validations:
                                        - message: a credential; use keyDataSecretRef,
                                            or keyFile
                                          reason: FieldValueForbidden
                                          rule: "false"
                                      keyDataSecretRef:
                                        properties:
                                          key:
                                            maxLength: 253
                                            pattern: ^[-._a-zA-Z0-9]+$
                                            type: string
                                          name:
                                            maxLength: 253
                                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                            type: string
                                        required:
                                        - key
                                        - name
                                        type: object
                                      keyFile:
                                        type: string
                                      serverName:
                                        type: string
                                    type: object
                                  urlPrefix:
                                    maxLength: 1024
                                    minLength: 1
                                    type: string
                                    x-kubernetes-validations:
                                    - message: the URL must not contain credentials;
                                        write any other @ as %40
                                      reason: FieldValueForbidden
                                      rule: '!self.contains(''@'')'
                                  weight:
                                    type: integer
                                type: object
                              maxItems: 16
                              type: array
                            kind:
                              enum:
                              - KubeSchedulerConfiguration
                              type: string
                            leaderElection:
                              properties:
                                leaderElect:
                                  type: boolean
                                leaseDuration:
                                  maxLength: 64
                                  pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                                  type: string
                                renewDeadline:
                                  maxLength: 64
                                  pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                                  type: string
                                resourceLock:
                                  type: string
                                resourceName:
                                  type: string
                                resourceNamespace:
                                  type: string
                                retryPeriod:
                                  maxLength: 64
                                  pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                                  type: string
                              type: object
                            parallelism:
                              format: int32
                              type: integer
                            percentageOfNodesToScore:
                              format: int32
                              type: integer
                            podInitialBackoffSeconds:
                              type: integer
                            podMaxBackoffSeconds:
                              type: integer
                            profiles:
                              items:
                                properties:
                                  percentageOfNodesToScore:
                                    format: int32
                                    type: integer
                                  pluginConfig:
                                    items:
                                      properties:
                                        args:
                                          properties:
                                            addedAffinity:
                                              properties:
                                                preferredDuringSchedulingIgnoredDuringExecution:
                                                  items:
                                                    properties:
                                                      preference:
                                                        properties:
                                                          matchExpressions:
                                                            items:
                                                              properties:
                                                                key:
                                                                  type: string
                                                                operator:
                                                                  enum:
                                                                  - In
                                                                  - NotIn
                                                                  - Exists
                                                                  - DoesNotExist
                                                                  - Gt
                                                                  - Lt
                                                                  type: string
                                                                values:
                                                                  items:
                                                                    type: string
                                                                  type: array
                                                              type: object
                                                            type: array
                                                          matchFields:
                                                            items:
                                                              properties:
                                                                key:
                                                                  type: string
                                                                operator:
                                                                  enum:
                                                                  - In
                                                                  - NotIn
                                                                  - Exists
                                                                  - DoesNotExist
                                                                  - Gt
                                                                  - Lt
                                                                  type: string
                                                                values:
                                                                  items:
                                                                    type: string
                                                                  type: array
                                                              type: object
                                                            type: array
                                                        type: object
                                                      weight:
                                                        format: int32
                                                        type: integer
                                                    type: object
                                                  type: array
                                                requiredDuringSchedulingIgnoredDuringExecution:
                                                  properties:
                                                    nodeSelectorTerms:
                                                      items:
                                                        properties:
                                                          matchExpressions:
                                                            items:
                                                              properties:
                                                                key:
                                                                  type: string
                                                                operator:
                                                                  enum:
                                                                  - In
                                                                  - NotIn
                                                                  - Exists
                                                                  - DoesNotExist
                                                                  - Gt
                                                                  - Lt
                                                                  type: string
                                                                values:
                                                                  items:
                                                                    type: string
                                                                  type: array
                                                              type: object
                                                            type: array
                                                          matchFields:
                                                            items:
                                                              properties:
                                                                key:
                                                                  type: string
                                                                operator:
                                                                  enum:
                                                                  - In
                                                                  - NotIn
                                                                  - Exists
                                                                  - DoesNotExist
                                                                  - Gt
                                                                  - Lt
                                                                  type: string
                                                                values:
                                                                  items:
                                                                    type: string
                                                                  type: array
                                                              type: object
                                                            type: array
                                                        type: object
                                                      type: array
                                                  type: object
                                              type: object
                                            apiVersion:
                                              enum:
                                              - kubescheduler.config.k8s.io/v1
                                              type: string
                                            bindTimeoutSeconds:
                                              type: integer
                                            bindingTimeout:
                                              maxLength: 64
                                              pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                                              type: string
                                            defaultConstraints:
                                              items:
                                                properties:
                                                  labelSelector:
                                                    properties:
                                                      matchExpressions:
                                                        items:
                                                          properties:
                                                            key:
                                                              type: string
                                                            operator:
                                                              enum:
                                                              - In
                                                              - NotIn
                                                              - Exists
                                                              - DoesNotExist
                                                              type: string
                                                            values:
                                                              items:
                                                                type: string
                                                              type: array
                                                          type: object
                                                        type: array
                                                      matchLabels:
                                                        additionalProperties:
                                                          type: string
                                                        type: object
                                                    type: object
                                                  matchLabelKeys:
                                                    items:
                                                      type: string
                                                    type: array
                                                  maxSkew:
                                                    format: int32
                                                    type: integer
                                                  minDomains:
                                                    format: int32
                                                    type: integer
                                                  nodeAffinityPolicy:
                                                    enum:
                                                    - Ignore
                                                    - Honor
                                                    type: string
                                                  nodeTaintsPolicy:
                                                    enum:
                                                    - Ignore
                                                    - Honor
                                                    type: string
                                                  topologyKey:
                                                    type: string
                                                  whenUnsatisfiable:
                                                    enum:
                                                    - DoNotSchedule
                                                    - ScheduleAnyway
                                                    type: string
                                                type: object
                                              type: array
                                            defaultingType:
                                              enum:
                                              - System
                                              - List
                                              type: string
                                            filterTimeout:
                                              maxLength: 64
                                              pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                                              type: string
                                            hardPodAffinityWeight:
                                              format: int32
                                              type: integer
                                            ignorePreferredTermsOfExistingPods:
                                              type: boolean
                                            ignoredResourceGroups:
                                              items:
                                                type: string
                                              type: array
                                            ignoredResources:
                                              items:
                                                type: string
                                              type: array
                                            kind:
                                              enum:
                                              - DefaultPreemptionArgs
                                              - DynamicResourcesArgs
                                              - InterPodAffinityArgs
                                              - NodeAffinityArgs
                                              - NodeResourcesBalancedAllocationArgs
                                              - NodeResourcesFitArgs
                                              - PodTopologySpreadArgs
                                              - VolumeBindingArgs
                                              type: string
                                            minCandidateNodesAbsolute:
                                              format: int32
                                              type: integer
                                            minCandidateNodesPercentage:
                                              format: int32
                                              type: integer
                                            resources:
                                              items:
                                                properties:
                                                  name:
                                                    type: string
                                                  weight:
                                                    type: integer
                                                type: object
                                              type: array
                                            scoringStrategy:
                                              properties:
                                                requestedToCapacityRatio:
                                                  properties:
                                                    shape:
                                                      items:
                                                        properties:
                                                          score:
                                                            format: int32
                                                            type: integer
                                                          utilization:
                                                            format: int32
                                                            type: integer
                                                        type: object
                                                      type: array
                                                  type: object
                                                resources:
                                                  items:
                                                    properties:
                                                      name:
                                                        type: string
                                                      weight:
                                                        type: integer
                                                    type: object
                                                  type: array
                                                type:
                                                  enum:
                                                  - LeastAllocated
                                                  - MostAllocated
                                                  - RequestedToCapacityRatio
                                                  type: string
                                              type: object
                                            shape:
                                              items:
                                                properties:
                                                  score:
                                                    format: int32
                                                    type: integer
                                                  utilization:
                                                    format: int32
                                                    type: integer
                                                type: object
                                              type: array
                                          type: object
                                        name:
                                          maxLength: 63
                                          type: string
                                      type: object
                                      x-kubernetes-validations:
                                      - message: 'args: supported for in-tree plugins
                                          only, and must match the plugin'
                                        reason: FieldValueForbidden
                                        rule: '!has(self.args)||has(self.name)&&self.name
                                          in [''DefaultPreemption'',''DynamicResources'',''InterPodAffinity'',''NodeAffinity'',''NodeResourcesBalancedAllocation'',''NodeResourcesFit'',''PodTopologySpread'',''VolumeBinding'']&&[self.name].all(n,[self.args].all(c,(n
                                          in [''DefaultPreemption'']||!(has(c.minCandidateNodesPercentage)||has(c.minCandidateNodesAbsolute)||has(c.kind)&&c.kind==''DefaultPreemptionArgs''))&&(n
                                          in [''DynamicResources'']||!(has(c.filterTimeout)||has(c.bindingTimeout)||has(c.kind)&&c.kind==''DynamicResourcesArgs''))&&(n
                                          in [''InterPodAffinity'']||!(has(c.hardPodAffinityWeight)||has(c.ignorePreferredTermsOfExistingPods)||has(c.kind)&&c.kind==''InterPodAffinityArgs''))&&(n
                                          in [''NodeAffinity'']||!(has(c.addedAffinity)||has(c.kind)&&c.kind==''NodeAffinityArgs''))&&(n
                                          in [''NodeResourcesBalancedAllocation'']||!(has(c.resources)||has(c.kind)&&c.kind==''NodeResourcesBalancedAllocationArgs''))&&(n
                                          in [''NodeResourcesFit'']||!(has(c.ignoredResources)||has(c.ignoredResourceGroups)||has(c.scoringStrategy)||has(c.kind)&&c.kind==''NodeResourcesFitArgs''))&&(n
                                          in [''PodTopologySpread'']||!(has(c.defaultConstraints)||has(c.defaultingType)||has(c.kind)&&c.kind==''PodTopologySpreadArgs''))&&(n
                                          in [''VolumeBinding'']||!(has(c.bindTimeoutSeconds)||has(c.shape)||has(c.kind)&&c.kind==''VolumeBindingArgs''))))'
                                    maxItems: 16
                                    type: array
                                  plugins:
                                    properties:
                                      bind:
                                        properties:
                                          disabled:
                                            items:
                                              properties:
                                                name:
                                                  type: string
                                                weight:
                                                  format: int32
                                                  type: integer
                                              type: object
                                            type: array
                                          enabled:
                                            items:
                                              properties:
                                                name:
                                                  type: string
                                                weight:
                                                  format: int32
                                                  type: integer
                                              type: object
                                            type: array
                                        type: object
                                      filter:
                                        properties:
                                          disabled:
                                            items:
                                              properties:
                                                name:
                                                  type: string
                                                weight:
                                                  format: int32
                                                  type: integer
                                              type: object
                                            type: array
                                          enabled:
                                            items:
                                              properties:
                                                name:
                                                  type: string
                                                weight:
                                                  format: int32
                                                  type: integer
                                              type: object
                                            type: array
                                        type: object
                                      multiPoint:
                                        properties:
                                          disabled:
                                            items:
                                              properties:
                                                name:
                                                  type: string
                                                weight:
                                                  format: int32
                                                  type: integer
                                              type: object
                                            type: array
                                          enabled:
                                            items:
                                              properties:
                                                name:
                                                  type: string
                                                weight:
                                                  format: int32
                                                  type: integer
                                              type: object
                                            type: array
                                        type: object
                                      permit:
                                        properties:
                                          disabled:
                                            items:
                                              properties:
                                                name:
                                                  type: string
                                                weight:
                                                  format: int32
                                                  type: integer
                                              type: object
                                            type: array
                                          enabled:
                                            items:
                                              properties:
                                                name:
                                                  type: string
                                                weight:
                                                  format: int32
                                                  type: integer
                                              type: object
                                            type: array
                                        type: object
                                      placementGenerate:
                                        properties:
                                          disabled:
                                            items:
                                              properties:
                                                name:
                                                  type: string
                                                weight:
                                                  format: int32
                                                  type: integer
                                              type: object
                                            type: array
                                          enabled:
                                            items:
                                              properties:
                                                name:
                                                  type: string
                                                weight:
                                                  format: int32
                                                  type: integer
                                              type: object
                                            type: array
                                        type: object
                                      placementScore:
                                        properties:
                                          disabled:
                                            items:
                                              properties:
                                                name:
                                                  type: string
                                                weight:
                                                  format: int32
                                                  type: integer
                                              type: object
                                            type: array
                                          enabled:
                                            items:
                                              properties:
                                                name:
                                                  type: string
                                                weight:
                                                  format: int32
                                                  type: integer
                                              type: object
                                            type: array
                                        type: object
                                      postBind:
                                        properties:
                                          disabled:
                                            items:
                                              properties:
                                                name:
                                                  type: string
                                                weight:
                                                  format: int32
                                                  type: integer
                                              type: object
                                            type: array
                                          enabled:
                                            items:
                                              properties:
                                                name:
                                                  type: string
                                                weight:
                                                  format: int32
                                                  type: integer
                                              type: object
                                            type: array
                                        type: object
                                      postFilter:
                                        properties:
                                          disabled:
                                            items:
                                              properties:
                                                name:
                                                  type: string
                                                weight:
                                                  format: int32
                                                  type: integer
                                              type: object
                                            type: array
                                          enabled:
                                            items:
                                              properties:
                                                name:
                                                  type: string
                                                weight:
                                                  format: int32
                                                  type: integer
                                              type: object
                                            type: array
                                        type: object
                                      preBind:
                                        properties:
                                          disabled:
                                            items:
                                              properties:
                                                name:
                                                  type: string
                                                weight:
                                                  format: int32
                                                  type: integer
                                              type: object
                                            type: array
                                          enabled:
                                            items:
                                              properties:
                                                name:
                                                  type: string
                                                weight:
                                                  format: int32
                                                  type: integer
                                              type: object
                                            type: array
                                        type: object
                                      preEnqueue:
                                        properties:
                                          disabled:
                                            items:
                                              properties:
                                                name:
                                                  type: string
                                                weight:
                                                  format: int32
                                                  type: integer
                                              type: object
                                            type: array
                                          enabled:
                                            items:
                                              properties:
                                                name:
                                                  type: string
                                                weight:
                                                  format: int32
                                                  type: integer
                                              type: object
                                            type: array
                                        type: object
                                      preFilter:
                                        properties:
                                          disabled:
                                            items:
                                              properties:
                                                name:
                                                  type: string
                                                weight:
                                                  format: int32
                                                  type: integer
                                              type: object
                                            type: array
                                          enabled:
                                            items:
                                              properties:
                                                name:
                                                  type: string
                                                weight:
                                                  format: int32
                                                  type: integer
                                              type: object
                                            type: array
                                        type: object
                                      preScore:
                                        properties:
                                          disabled:
                                            items:
                                              properties:
                                                name:
                                                  type: string
                                                weight:
                                                  format: int32
                                                  type: integer
                                              type: object
                                            type: array
                                          enabled:
                                            items:
                                              properties:
                                                name:
                                                  type: string
                                                weight:
                                                  format: int32
                                                  type: integer
                                              type: object
                                            type: array
                                        type: object
                                      queueSort:
                                        properties:
                                          disabled:
                                            items:
                                              properties:
                                                name:
                                                  type: string
                                                weight:
                                                  format: int32
                                                  type: integer
                                              type: object
                                            type: array
                                          enabled:
                                            items:
                                              properties:
                                                name:
                                                  type: string
                                                weight:
                                                  format: int32
                                                  type: integer
                                              type: object
                                            type: array
                                        type: object
                                      reserve:
                                        properties:
                                          disabled:
                                            items:
                                              properties:
                                                name:
                                                  type: string
                                                weight:
                                                  format: int32
                                                  type: integer
                                              type: object
                                            type: array
                                          enabled:
                                            items:
                                              properties:
                                                name:
                                                  type: string
                                                weight:
                                                  format: int32
                                                  type: integer
                                              type: object
                                            type: array
                                        type: object
                                      score:
                                        properties:
                                          disabled:
                                            items:
                                              properties:
                                                name:
                                                  type: string
                                                weight:
                                                  format: int32
                                                  type: integer
                                              type: object
                                            type: array
                                          enabled:
                                            items:
                                              properties:
                                                name:
                                                  type: string
                                                weight:
                                                  format: int32
                                                  type: integer
                                              type: object
                                            type: array
                                        type: object
                                    type: object
                                  schedulerName:
                                    type: string
                                type: object
                              maxItems: 8
                              type: array
                          type: object
                        enabled:
                          type: boolean
                        env:
                          additionalProperties:
                            type: string
                          maxProperties: 256
                          type: object
                        envFrom:
                          additionalProperties:
                            properties:
                              configMapKeyRef:
                                properties:
                                  key:
                                    maxLength: 253
                                    pattern: ^[-._a-zA-Z0-9]+$
                                    type: string
                                  name:
                                    maxLength: 253
                                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                    type: string
                                required:
                                - key
                                - name
                                type: object
                              secretKeyRef:
                                properties:
                                  key:
                                    maxLength: 253
                                    pattern: ^[-._a-zA-Z0-9]+$
                                    type: string
                                  name:
                                    maxLength: 253
                                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                    type: string
                                required:
                                - key
                                - name
                                type: object
                            type: object
                            x-kubernetes-validations:
                            - message: set exactly one of secretKeyRef and configMapKeyRef
                              rule: has(self.secretKeyRef)!=has(self.configMapKeyRef)
                          maxProperties: 64
                          type: object
                        extraArgs:
                          additionalProperties:
                            items:
                              maxLength: 4096
                              type: string
                            maxItems: 128
                            type: array
                          maxProperties: 256
                          type: object
                        image:
                          maxLength: 1024
                          type: string
                        resources:
                          properties:
                            limits:
                              additionalProperties:
                                pattern: ^[+-]?([0-9]+\.?[0-9]*|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]+)?$
                                x-kubernetes-int-or-string: true
                              maxProperties: 256
                              type: object
                            requests:
                              additionalProperties:
                                pattern: ^[+-]?([0-9]+\.?[0-9]*|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]+)?$
                                x-kubernetes-int-or-string: true
                              maxProperties: 256
                              type: object
                          type: object
                      type: object
                    kubeSpanConfig:
                      description: Sets up KubeSpan, the WireGuard mesh between machines
                        (Talos 1.13).
                      properties:
                        advertiseKubernetesNetworks:
                          type: boolean
                        allowDownPeerBypass:
                          type: boolean
                        enabled:
                          type: boolean
                        filters:
                          properties:
                            endpoints:
                              items:
                                maxLength: 1024
                                type: string
                              maxItems: 128
                              type: array
                            excludeAdvertisedNetworks:
                              items:
                                maxLength: 64
                                pattern: ^[0-9a-fA-F:.]+/[0-9]{1,3}$|\$\(
                                type: string
                              maxItems: 128
                              type: array
                          type: object
                        harvestExtraEndpoints:
                          type: boolean
                        mtu:
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                      type: object
                    kubeSpanEndpointsConfig:
                      description: Adds endpoints by which this machine can be reached
                        over KubeSpan.
                      properties:
                        extraAnnouncedEndpoints:
                          items:
                            maxLength: 80
                            pattern: ^([0-9.]+|\[[0-9a-fA-F:.]+(%[0-9A-Za-z._-]+)?\]):[0-9]{1,5}$|\$\(
                            type: string
                          maxItems: 128
                          type: array
                      type: object
                    kubeStaticPodConfig:
                      description: Runs a pod without the API server (Talos 1.14).
                      properties:
                        name:
                          maxLength: 1024
                          minLength: 1
                          type: string
                        pod:
                          description: 'Rejected: whole pods are too large for the
                            schema; use podFrom.'
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                          x-kubernetes-validations:
                          - message: whole pods are too large for the schema; use
                              podFrom
                            reason: FieldValueForbidden
                            rule: "false"
                        podFrom:
                          properties:
                            configMapKeyRef:
                              properties:
                                key:
                                  maxLength: 253
                                  pattern: ^[-._a-zA-Z0-9]+$
                                  type: string
                                name:
                                  maxLength: 253
                                  pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                  type: string
                              required:
                              - key
                              - name
                              type: object
                            secretKeyRef:
                              properties:
                                key:
                                  maxLength: 253
                                  pattern: ^[-._a-zA-Z0-9]+$
                                  type: string
                                name:
                                  maxLength: 253
                                  pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                  type: string
                              required:
                              - key
                              - name
                              type: object
                          type: object
                          x-kubernetes-validations:
                          - message: set exactly one of secretKeyRef and configMapKeyRef
                            rule: has(self.secretKeyRef)!=has(self.configMapKeyRef)
                      required:
                      - name
                      type: object
                    kubeTalosAPIAccessConfig:
                      description: Gives pods in the cluster access to the Talos API
                        (Talos 1.14).
                      properties:
                        allowedKubernetesNamespaces:
                          items:
                            maxLength: 1024
                            type: string
                          maxItems: 128
                          type: array
                        allowedRoles:
                          items:
                            maxLength: 1024
                            type: string
                          maxItems: 128
                          type: array
                      type: object
                    kubeletConfig:
                      description: Sets up the kubelet (Talos 1.14).
                      properties:
                        clusterDNS:
                          items:
                            maxLength: 1024
                            type: string
                          maxItems: 128
                          type: array
                        config:
                          properties:
                            address:
                              type: string
                            allowedUnsafeSysctls:
                              items:
                                type: string
                              type: array
                            apiVersion:
                              description: 'Rejected: Talos sets it; leave it out.'
                              type: string
                              x-kubernetes-validations:
                              - message: Talos sets it; leave it out
                                reason: FieldValueForbidden
                                rule: "false"
                            authentication:
                              description: 'Rejected: Talos sets it.'
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                              x-kubernetes-validations:
                              - message: Talos sets it
                                reason: FieldValueForbidden
                                rule: "false"
                            authorization:
                              description: 'Rejected: Talos sets it.'
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                              x-kubernetes-validations:
                              - message: Talos sets it
                                reason: FieldValueForbidden
                                rule: "false"
                            cgroupDriver:
                              type: string
                            cgroupRoot:
                              description: 'Rejected: Talos sets it.'
                              type: string
                              x-kubernetes-validations:
                              - message: Talos sets it
                                reason: FieldValueForbidden
                                rule: "false"
                            cgroupsPerQOS:
                              type: boolean
                            clusterDNS:
                              items:
                                type: string
                              type: array
                            clusterDomain:
                              type: string
                            configMapAndSecretChangeDetectionStrategy:
                              enum:
                              - Get
                              - Cache
                              - Watch
                              type: string
                            containerLogMaxFiles:
                              format: int32
                              type: integer
                            containerLogMaxSize:
                              type: string
                            containerLogMaxWorkers:
                              format: int32
                              type: integer
                            containerLogMonitorInterval:
                              maxLength: 64
                              pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                              type: string
                            containerRuntimeEndpoint:
                              type: string
                            contentType:
                              type: string
                            cpuCFSQuota:
                              type: boolean
                            cpuCFSQuotaPeriod:
                              maxLength: 64
                              pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                              type: string
                            cpuManagerPolicy:
                              type: string
                            cpuManagerPolicyOptions:
                              additionalProperties:
                                type: string
                              type: object
                            cpuManagerReconcilePeriod:
                              maxLength: 64
                              pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                              type: string
                            crashLoopBackOff:
                              properties:
                                maxContainerRestartPeriod:
                                  maxLength: 64
                                  pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                                  type: string
                              type: object
                            enableContentionProfiling:
                              type: boolean
                            enableControllerAttachDetach:
                              type: boolean
                            enableDebugFlagsHandler:
                              type: boolean
                            enableDebuggingHandlers:
                              type: boolean
                            enableProfilingHandler:
                              type: boolean
                            enableServer:
                              type: boolean
                            enableSystemLogHandler:
                              type: boolean
                            enableSystemLogQuery:
                              type: boolean
                            enforceNodeAllocatable:
                              items:
                                type: string
                              type: array
                            eventBurst:
                              format: int32
                              type: integer
                            eventRecordQPS:
                              format: int32
                              type: integer
                            evictionHard:
                              additionalProperties:
                                type: string
                              type: object
                            evictionMaxPodGracePeriod:
                              format: int32
                              type: integer
                            evictionMinimumReclaim:
                              additionalProperties:
                                type: string
                              type: object
                            evictionPressureTransitionPeriod:
                              maxLength: 64
                              pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                              type: string
                            evictionSoft:
                              additionalProperties:
                                type: string
                              type: object
                            evictionSoftGracePeriod:
                              additionalProperties:
                                type: string
                              type: object
                            failCgroupV1:
                              type: boolean
                            failSwapOn:
                              type: boolean
                            featureGates:
                              additionalProperties:
                                type: boolean
                              type: object
                            fileCheckFrequency:
                              maxLength: 64
                              pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                              type: string
                            hairpinMode:
                              type: string
                            healthzBindAddress:
                              type: string
                            healthzPort:
                              format: int32
                              type: integer
                            httpCheckFrequency:
                              maxLength: 64
                              pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                              type: string
                            imageGCHighThresholdPercent:
                              format: int32
                              type: integer
                            imageGCLowThresholdPercent:
                              format: int32
                              type: integer
                            imageMaximumGCAge:
                              maxLength: 64
                              pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                              type: string
                            imageMinimumGCAge:
                              maxLength: 64
                              pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                              type: string
                            imagePullCredentialsVerificationPolicy:
                              enum:
                              - NeverVerify
                              - NeverVerifyPreloadedImages
                              - NeverVerifyAllowlistedImages
                              - AlwaysVerify
                              type: string
                            imageServiceEndpoint:
                              type: string
                            iptablesDropBit:
                              format: int32
                              type: integer
                            iptablesMasqueradeBit:
                              format: int32
                              type: integer
                            kernelMemcgNotification:
                              type: boolean
                            kind:
                              description: 'Rejected: Talos sets it; leave it out.'
                              type: string
                              x-kubernetes-validations:
                              - message: Talos sets it; leave it out
                                reason: FieldValueForbidden
                                rule: "false"
                            kubeAPIBurst:
                              format: int32
                              type: integer
                            kubeAPIQPS:
                              format: int32
                              type: integer
                            kubeReserved:
                              additionalProperties:
                                type: string
                              type: object
                            kubeReservedCgroup:
                              type: string
                            kubeletCgroups:
                              description: 'Rejected: Talos sets it.'
                              type: string
                              x-kubernetes-validations:
                              - message: Talos sets it
                                reason: FieldValueForbidden
                                rule: "false"
                            localStorageCapacityIsolation:
                              type: boolean
                            logging:
                              properties:
                                flushFrequency:
                                  pattern: ^(0|[1-9][0-9]*|(\d+(\.\d+)?([num]?s|m|h))+)$
                                  x-kubernetes-int-or-string: true
                                format:
                                  type: string
                                options:
                                  properties:
                                    json:
                                      properties:
                                        infoBufferSize:
                                          pattern: ^[+-]?([0-9]+\.?[0-9]*|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]+)?$
                                          x-kubernetes-int-or-string: true
                                        splitStream:
                                          type: boolean
                                      type: object
                                    text:
                                      properties:
                                        infoBufferSize:
                                          pattern: ^[+-]?([0-9]+\.?[0-9]*|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]+)?$
                                          x-kubernetes-int-or-string: true
                                        splitStream:
                                          type: boolean
                                      type: object
                                  type: object
                                verbosity:
                                  maximum: 4294967295
                                  minimum: 0
                                  type: integer
                                vmodule:
                                  items:
                                    properties:
                                      filePattern:
                                        type: string
                                      verbosity:
                                        maximum: 4294967295
                                        minimum: 0
                                        type: integer
                                    type: object
                                  type: array
                              type: object
                            makeIPTablesUtilChains:
                              type: boolean
                            maxOpenFiles:
                              type: integer
                            maxParallelImagePulls:
                              format: int32
                              type: integer
                            maxPods:
                              format: int32
                              type: integer
                            memoryManagerPolicy:
                              type: string
                            memoryReservationPolicy:
                              enum:
                              - None
                              - TieredReservation
                              type: string
                            memorySwap:
                              properties:
                                swapBehavior:
                                  type: string
                              type: object
                            memoryThrottlingFactor:
                              pattern: ^-?(0|[1-9][0-9]*)(\.[0-9]+)?([eE][+-]?[0-9]+)?$
                              x-kubernetes-int-or-string: true
                            mergeDefaultEvictionSettings:
                              type: boolean
                            nodeLeaseDurationSeconds:
                              format: int32
                              type: integer
                            nodeStatusMaxImages:
                              format: int32
                              type: integer
                            nodeStatusReportFrequency:
                              maxLength: 64
                              pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                              type: string
                            nodeStatusUpdateFrequency:
                              maxLength: 64
                              pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                              type: string
                            oomScoreAdj:
                              format: int32
                              type: integer
                            podCIDR:
                              type: string
                            podLogsDir:
                              type: string
                            podPidsLimit:
                              type: integer
                            podsPerCore:
                              format: int32
                              type: integer
                            port:
                              description: 'Rejected: Talos sets it.'
                              type: integer
                              x-kubernetes-validations:
                              - message: Talos sets it
                                reason: FieldValueForbidden
                                rule: "false"
                            preloadedImagesVerificationAllowlist:
                              items:
                                type: string
                              type: array
                            protectKernelDefaults:
                              description: 'Rejected: Talos sets it.'
                              type: boolean
                              x-kubernetes-validations:
                              - message: Talos sets it
                                reason: FieldValueForbidden
                                rule: "false"
                            providerID:
                              type: string
                            qosReserved:
                              additionalProperties:
                                type: string
                              type: object
                            readOnlyPort:
                              format: int32
                              type: integer
                            registerNode:
                              type: boolean
                            registerWithTaints:
                              items:
                                properties:
                                  effect:
                                    enum:
                                    - NoSchedule
                                    - PreferNoSchedule
                                    - NoExecute
                                    type: string
                                  key:
                                    type: string
                                  timeAdded:
                                    description: 'Rejected: Kubernetes sets it.'
                                    type: object
                                    x-kubernetes-preserve-unknown-fields: true
                                    x-kubernetes-validations:
                                    - message: Kubernetes sets it
                                      reason: FieldValueForbidden
                                      rule: "false"
                                  value:
                                    type: string
                                type: object
                              type: array
                            registryBurst:
                              format: int32
                              type: integer
                            registryPullQPS:
                              format: int32
                              type: integer
                            reservedMemory:
                              items:
                                properties:
                                  limits:
                                    additionalProperties:
                                      pattern: ^[+-]?([0-9]+\.?[0-9]*|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]+)?$
                                      x-kubernetes-int-or-string: true
                                    type: object
                                  numaNode:
                                    format: int32
                                    type: integer
                                type: object
                              type: array
                            reservedSystemCPUs:
                              type: string
                            resolvConf:
                              description: 'Rejected: Talos sets it.'
                              type: string
                              x-kubernetes-validations:
                              - message: Talos sets it
                                reason: FieldValueForbidden
                                rule: "false"
                            rotateCertificates:
                              description: 'Rejected: Talos sets it.'
                              type: boolean
                              x-kubernetes-validations:
                              - message: Talos sets it
                                reason: FieldValueForbidden
                                rule: "false"
                            runOnce:
                              type: boolean
                            runtimeRequestTimeout:
                              maxLength: 64
                              pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                              type: string
                            seccompDefault:
                              description: 'Rejected: Talos sets it.'
                              type: boolean
                              x-kubernetes-validations:
                              - message: Talos sets it
                                reason: FieldValueForbidden
                                rule: "false"
                            serializeImagePulls:
                              type: boolean
                            serverTLSBootstrap:
                              type: boolean
                            showHiddenMetricsForVersion:
                              type: string
                            shutdownGracePeriod:
                              maxLength: 64
                              pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                              type: string
                            shutdownGracePeriodByPodPriority:
                              items:
                                properties:
                                  priority:
                                    format: int32
                                    type: integer
                                  shutdownGracePeriodSeconds:
                                    type: integer
                                type: object
                              type: array
                            shutdownGracePeriodCriticalPods:
                              maxLength: 64
                              pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                              type: string
                            singleProcessOOMKill:
                              type: boolean
                            staticPodPath:
                              description: 'Rejected: Talos sets it.'
                              type: string
                              x-kubernetes-validations:
                              - message: Talos sets it
                                reason: FieldValueForbidden
                                rule: "false"
                            staticPodURL:
                              description: 'Rejected: Talos serves static pods there;
                                use KubeStaticPodConfig.'
                              type: string
                              x-kubernetes-validations:
                              - message: Talos serves static pods there; use KubeStaticPodConfig
                                reason: FieldValueForbidden
                                rule: "false"
                            staticPodURLHeader:
                              description: 'Rejected: Talos serves static pods; use
                                KubeStaticPodConfig.'
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                              x-kubernetes-validations:
                              - message: Talos serves static pods; use KubeStaticPodConfig
                                reason: FieldValueForbidden
                                rule: "false"
                            streamingConnectionIdleTimeout:
                              maxLength: 64
                              pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                              type: string
                            syncFrequency:
                              maxLength: 64
                              pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                              type: string
                            systemCgroups:
                              description: 'Rejected: Talos sets it.'
                              type: string
                              x-kubernetes-validations:
                              - message: Talos sets it
                                reason: FieldValueForbidden
                                rule: "false"
                            systemReserved:
                              additionalProperties:
                                type: string
                              type: object
                            systemReservedCgroup:
                              type: string
                            tlsCertFile:
                              type: string
                            tlsCipherSuites:
                              items:
                                type: string
                              type: array
                            tlsCurvePreferences:
                              items:
                                format: int32
                                type: integer
                              type: array
                            tlsMinVersion:
                              type: string
                            tlsPrivateKeyFile:
                              type: string
                            topologyManagerPolicy:
                              type: string
                            topologyManagerPolicyOptions:
                              additionalProperties:
                                type: string
                              type: object
                            topologyManagerScope:
                              type: string
                            tracing:
                              properties:
                                endpoint:
                                  type: string
                                samplingRatePerMillion:
                                  format: int32
                                  type: integer
                              type: object
                            userNamespaces:
                              properties:
                                idsPerPod:
                                  type: integer
                              type: object
                            volumePluginDir:
                              type: string
                            volumeStatsAggPeriod:
                              maxLength: 64
                              pattern: ^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$
                              type: string
                          type: object
                        defaultRuntimeSeccompProfileEnabled:
                          type: boolean
                        extraArgs:
                          additionalProperties:
                            items:
                              maxLength: 4096
                              type: string
                            maxItems: 128
                            type: array
                          maxProperties: 256
                          type: object
                        image:
                          maxLength: 1024
                          type: string
                      type: object
                    layer2VIPConfig:
                      description: Shares a virtual IP address between the control-plane
                        machines of one network.
                      properties:
                        link:
                          maxLength: 1024
                          type: string
                        name:
                          maxLength: 1024
                          minLength: 1
                          type: string
                      required:
                      - name
                      type: object
                    linkAliasConfig:
                      description: Assigns an alias to the link that a selector matches.
                      properties:
                        name:
                          maxLength: 1024
                          minLength: 1
                          type: string
                        selector:
                          properties:
                            match:
                              maxLength: 4096
                              minLength: 1
                              type: string
                          type: object
                      required:
                      - name
                      type: object
                    linkConfig:
                      description: Sets addresses, routes and MTU of a link.
                      properties:
                        addresses:
                          items:
                            properties:
                              address:
                                maxLength: 64
                                pattern: ^[0-9a-fA-F:.]+/[0-9]{1,3}$|\$\(
                                type: string
                              routePriority:
                                maximum: 4294967295
                                minimum: 0
                                type: integer
                            type: object
                          maxItems: 128
                          type: array
                        mtu:
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                        multicast:
                          type: boolean
                        name:
                          maxLength: 1024
                          minLength: 1
                          type: string
                        routes:
                          items:
                            properties:
                              destination:
                                maxLength: 64
                                pattern: ^[0-9a-fA-F:.]+/[0-9]{1,3}$|\$\(
                                type: string
                              gateway:
                                maxLength: 64
                                pattern: ^[0-9a-fA-F:.]+(%[0-9A-Za-z._-]+)?$|\$\(
                                type: string
                              metric:
                                maximum: 4294967295
                                minimum: 0
                                type: integer
                              mtu:
                                maximum: 4294967295
                                minimum: 0
                                type: integer
                              source:
                                maxLength: 64
                                pattern: ^[0-9a-fA-F:.]+(%[0-9A-Za-z._-]+)?$|\$\(
                                type: string
                              table:
                                pattern: ^(unspec|default|main|local|[0-9]{1,10})$
                                x-kubernetes-int-or-string: true
                            type: object
                          maxItems: 128
                          type: array
                        up:
                          type: boolean
                      required:
                      - name
                      type: object
                    lvmLogicalVolumeConfig:
                      description: Adds a logical volume to an LVM volume group (Talos
                        1.14).
                      properties:
                        mirrors:
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                        name:
                          maxLength: 1024
                          minLength: 1
                          type: string
                        provisioning:
                          properties:
                            maxSize:
                              maxLength: 32
                              pattern: ^-?[0-9]+(\.[0-9]+)? ?(%|([kKMGTPE]i?)?B?)$
                              type: string
                            minSize:
                              maxLength: 32
                              pattern: ^[0-9]+(\.[0-9]+)? ?([kKMGTPE]i?)?B?$
                              type: string
                            volumeGroup:
                              maxLength: 1024
                              type: string
                          type: object
                        stripes:
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                        type:
                          enum:
                          - linear
                          - raid1
                          - raid0
                          - raid10
                          type: string
                      required:
                      - name
                      type: object
                    lvmVolumeGroupConfig:
                      description: Creates an LVM volume group of disks (Talos 1.14).
                      properties:
                        name:
                          maxLength: 1024
                          minLength: 1
                          type: string
                        provisioning:
                          properties:
                            volumeSelector:
                              properties:
                                match:
                                  maxLength: 4096
                                  minLength: 1
                                  type: string
                              type: object
                          type: object
                      required:
                      - name
                      type: object
                    networkDefaultActionConfig:
                      description: Sets what the ingress firewall does with packets
                        that no rule matches.
                      properties:
                        ingress:
                          enum:
                          - accept
                          - block
                          type: string
                      type: object
                    networkRuleConfig:
                      description: Adds a rule to the ingress firewall.
                      properties:
                        ingress:
                          items:
                            properties:
                              except:
                                maxLength: 64
                                pattern: ^[0-9a-fA-F:.]+/[0-9]{1,3}$|\$\(
                                type: string
                              subnet:
                                maxLength: 64
                                pattern: ^[0-9a-fA-F:.]+/[0-9]{1,3}$|\$\(
                                type: string
                            type: object
                          maxItems: 128
                          type: array
                        name:
                          maxLength: 1024
                          minLength: 1
                          type: string
                        portSelector:
                          properties:
                            ports:
                              items:
                                pattern: ^[0-9]{1,5}-[0-9]{1,5}$
                                x-kubernetes-int-or-string: true
                              maxItems: 128
                              type: array
                            protocol:
                              enum:
                              - icmp
                              - tcp
                              - udp
                              - icmpv6
                              type: string
                          type: object
                      required:
                      - name
                      type: object
                    oomConfig:
                      description: Tunes which cgroups Talos kills when memory runs
                        out, and when.
                      properties:
                        cgroupRankingExpression:
                          maxLength: 4096
                          minLength: 1
                          type: string
                        sampleInterval:
                          maxLength: 64
                          pattern: ^(\d+(\.\d+)?([num]?s|m|h))+$
                          type: string
                        strictCgroupClassOrdering:
                          type: boolean
                        triggerExpression:
                          maxLength: 4096
                          minLength: 1
                          type: string
                      type: object
                    pciDriverRebindConfig:
                      description: Binds a PCI device to another driver.
                      properties:
                        name:
                          maxLength: 1024
                          minLength: 1
                          type: string
                        targetDriver:
                          maxLength: 1024
                          type: string
                      required:
                      - name
                      type: object
                    raidArrayConfig:
                      description: Creates a RAID array of disks (Talos 1.14).
                      properties:
                        level:
                          enum:
                          - raid1
                          type: string
                        metadata:
                          enum:
                          - "1.0"
                          - "1.2"
                          type: string
                        name:
                          maxLength: 1024
                          minLength: 1
                          type: string
                        provisioning:
                          properties:
                            volumeSelector:
                              properties:
                                match:
                                  maxLength: 4096
                                  minLength: 1
                                  type: string
                              type: object
                          type: object
                      required:
                      - name
                      type: object
                    rawVolumeConfig:
                      description: Adds a volume without a filesystem.
                      properties:
                        encryption:
                          properties:
                            allowDiscards:
                              type: boolean
                            blockSize:
                              minimum: 0
                              type: integer
                            cipher:
                              maxLength: 1024
                              type: string
                            keySize:
                              minimum: 0
                              type: integer
                            keys:
                              items:
                                properties:
                                  kms:
                                    properties:
                                      endpoint:
                                        maxLength: 1024
                                        type: string
                                    type: object
                                  lockToState:
                                    type: boolean
                                  nodeID:
                                    type: object
                                  slot:
                                    type: integer
                                  static:
                                    properties:
                                      passphrase:
                                        description: 'Rejected: a credential; use
                                          passphraseSecretRef.'
                                        type: string
                                        x-kubernetes-validations:
                                        - message: a credential; use passphraseSecretRef
                                          reason: FieldValueForbidden
                                          rule: "false"
                                      passphraseSecretRef:
                                        properties:
                                          key:
                                            maxLength: 253
                                            pattern: ^[-._a-zA-Z0-9]+$
                                            type: string
                                          name:
                                            maxLength: 253
                                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                            type: string
                                        required:
                                        - key
                                        - name
                                        type: object
                                    type: object
                                  tpm:
                                    properties:
                                      checkSecurebootStatusOnEnroll:
                                        type: boolean
                                      options:
                                        properties:
                                          pcrs:
                                            items:
                                              type: integer
                                            maxItems: 128
                                            type: array
                                        type: object
                                    type: object
                                type: object
                              maxItems: 128
                              type: array
                            options:
                              items:
                                maxLength: 1024
                                type: string
                              maxItems: 128
                              type: array
                            provider:
                              enum:
                              - luks2
                              type: string
                          type: object
                        name:
                          maxLength: 1024
                          minLength: 1
                          type: string
                        provisioning:
                          properties:
                            diskSelector:
                              properties:
                                match:
                                  maxLength: 4096
                                  minLength: 1
                                  type: string
                              type: object
                            grow:
                              type: boolean
                            maxSize:
                              maxLength: 32
                              pattern: ^-?[0-9]+(\.[0-9]+)? ?(%|([kKMGTPE]i?)?B?)$
                              type: string
                            minSize:
                              maxLength: 32
                              pattern: ^[0-9]+(\.[0-9]+)? ?([kKMGTPE]i?)?B?$
                              type: string
                          type: object
                      required:
                      - name
                      type: object
                    registryAuthConfig:
                      description: Sets the credentials for a registry.
                      properties:
                        auth:
                          description: 'Rejected: a credential; use authSecretRef.'
                          type: string
                          x-kubernetes-validations:
                          - message: a credential; use authSecretRef
                            reason: FieldValueForbidden
                            rule: "false"
                        authSecretRef:
                          properties:
                            key:
                              maxLength: 253
                              pattern: ^[-._a-zA-Z0-9]+$
                              type: string
                            name:
                              maxLength: 253
                              pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                              type: string
                          required:
                          - key
                          - name
                          type: object
                        identityToken:
                          description: 'Rejected: a credential; use identityTokenSecretRef.'
                          type: string
                          x-kubernetes-validations:
                          - message: a credential; use identityTokenSecretRef
                            reason: FieldValueForbidden
                            rule: "false"
                        identityTokenSecretRef:
                          properties:
                            key:
                              maxLength: 253
                              pattern: ^[-._a-zA-Z0-9]+$
                              type: string
                            name:
                              maxLength: 253
                              pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                              type: string
                          required:
                          - key
                          - name
                          type: object
                        name:
                          maxLength: 1024
                          minLength: 1
                          type: string
                        password:
                          description: 'Rejected: a credential; use passwordSecretRef.'
                          type: string
                          x-kubernetes-validations:
                          - message: a credential; use passwordSecretRef
                            reason: FieldValueForbidden
                            rule: "false"
                        passwordSecretRef:
                          properties:
                            key:
                              maxLength: 253
                              pattern: ^[-._a-zA-Z0-9]+$
                              type: string
                            name:
                              maxLength: 253
                              pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                              type: string
                          required:
                          - key
                          - name
                          type: object
                        username:
                          maxLength: 1024
                          type: string
                      required:
                      - name
                      type: object
                    registryMirrorConfig:
                      description: Sets where images of a registry are pulled from.
                      properties:
                        endpoints:
                          items:
                            properties:
                              overridePath:
                                type: boolean
                              url:
                                maxLength: 1024
                                minLength: 1
                                type: string
                                x-kubernetes-validations:
                                - message: the URL must not contain credentials; write
                                    any other @ as %40
                                  reason: FieldValueForbidden
                                  rule: '!self.contains(''@'')'
                            type: object
                          maxItems: 32
                          type: array
                        name:
                          maxLength: 1024
                          minLength: 1
                          type: string
                        skipFallback:
                          type: boolean
                      required:
                      - name
                      type: object
                    registryTLSConfig:
                      description: Sets the CAs and client certificate for a registry.
                      properties:
                        ca:
                          maxLength: 262144
                          type: string
                        clientIdentity:
                          properties:
                            cert:
                              maxLength: 65536
                              type: string
                            key:
                              description: 'Rejected: a credential; use keySecretRef.'
                              type: string
                              x-kubernetes-validations:
                              - message: a credential; use keySecretRef
                                reason: FieldValueForbidden
                                rule: "false"
                            keySecretRef:
                              properties:
                                key:
                                  maxLength: 253
                                  pattern: ^[-._a-zA-Z0-9]+$
                                  type: string
                                name:
                                  maxLength: 253
                                  pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                  type: string
                              required:
                              - key
                              - name
                              type: object
                          type: object
                        insecureSkipVerify:
                          type: boolean
                        name:
                          maxLength: 1024
                          minLength: 1
                          type: string
                      required:
                      - name
                      type: object
                    resolverConfig:
                      description: Sets DNS servers, search domains and the host's
                        DNS cache.
                      properties:
                        hostDNS:
                          properties:
                            enabled:
                              type: boolean
                            forwardKubeDNSToHost:
                              type: boolean
                            resolveMemberNames:
                              type: boolean
                          type: object
                        nameservers:
                          items:
                            properties:
                              address:
                                maxLength: 64
                                pattern: ^[0-9a-fA-F:.]+(%[0-9A-Za-z._-]+)?$|\$\(
                                type: string
                              protocol:
                                enum:
                                - Do53
                                - DoT
                                - DoH
                                type: string
                              tlsServerName:
                                maxLength: 1024
                                type: string
                            type: object
                          maxItems: 128
                          type: array
                        searchDomains:
                          properties:
                            disableDefault:
                              type: boolean
                            domains:
                              items:
                                maxLength: 1024
                                type: string
                              maxItems: 128
                              type: array
                          type: object
                      type: object
                    routingRuleConfig:
                      description: Adds a rule that chooses a routing table (Talos
                        1.13).
                      properties:
                        action:
                          enum:
                          - unspec
                          - unicast
                          - blackhole
                          - unreachable
                          - prohibit
                          type: string
                        dst:
                          maxLength: 64
                          pattern: ^[0-9a-fA-F:.]+/[0-9]{1,3}$|\$\(
                          type: string
                        fwMark:
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                        fwMask:
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                        iifName:
                          maxLength: 1024
                          type: string
                        name:
                          maxLength: 1024
                          minLength: 1
                          type: string
                        oifName:
                          maxLength: 1024
                          type: string
                        src:
                          maxLength: 64
                          pattern: ^[0-9a-fA-F:.]+/[0-9]{1,3}$|\$\(
                          type: string
                        table:
                          pattern: ^(unspec|default|main|local|[0-9]{1,10})$
                          x-kubernetes-int-or-string: true
                      required:
                      - name
                      type: object
                    securityProfileConfig:
                      description: Sets how workloads are isolated from the machine
                        (Talos 1.14).
                      properties:
                        workloadIsolation:
                          type: boolean
                      type: object
                    staticHostConfig:
                      description: Adds an entry to /etc/hosts.
                      properties:
                        hostnames:
                          items:
                            maxLength: 1024
                            type: string
                          maxItems: 128
                          type: array
                        name:
                          maxLength: 1024
                          minLength: 1
                          type: string
                      required:
                      - name
                      type: object
                    swapVolumeConfig:
                      description: Adds a volume for swap.
                      properties:
                        encryption:
                          properties:
                            allowDiscards:
                              type: boolean
                            blockSize:
                              minimum: 0
                              type: integer
                            cipher:
                              maxLength: 1024
                              type: string
                            keySize:
                              minimum: 0
                              type: integer
                            keys:
                              items:
                                properties:
                                  kms:
                                    properties:
                                      endpoint:
                                        maxLength: 1024
                                        type: string
                                    type: object
                                  lockToState:
                                    type: boolean
                                  nodeID:
                                    type: object
                                  slot:
                                    type: integer
                                  static:
                                    properties:
                                      passphrase:
                                        description: 'Rejected: a credential; use
                                          passphraseSecretRef.'
                                        type: string
                                        x-kubernetes-validations:
                                        - message: a credential; use passphraseSecretRef
                                          reason: FieldValueForbidden
                                          rule: "false"
                                      passphraseSecretRef:
                                        properties:
                                          key:
                                            maxLength: 253
                                            pattern: ^[-._a-zA-Z0-9]+$
                                            type: string
                                          name:
                                            maxLength: 253
                                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                            type: string
                                        required:
                                        - key
                                        - name
                                        type: object
                                    type: object
                                  tpm:
                                    properties:
                                      checkSecurebootStatusOnEnroll:
                                        type: boolean
                                      options:
                                        properties:
                                          pcrs:
                                            items:
                                              type: integer
                                            maxItems: 128
                                            type: array
                                        type: object
                                    type: object
                                type: object
                              maxItems: 128
                              type: array
                            options:
                              items:
                                maxLength: 1024
                                type: string
                              maxItems: 128
                              type: array
                            provider:
                              enum:
                              - luks2
                              type: string
                          type: object
                        name:
                          maxLength: 1024
                          minLength: 1
                          type: string
                        provisioning:
                          properties:
                            diskSelector:
                              properties:
                                match:
                                  maxLength: 4096
                                  minLength: 1
                                  type: string
                              type: object
                            grow:
                              type: boolean
                            maxSize:
                              maxLength: 32
                              pattern: ^-?[0-9]+(\.[0-9]+)? ?(%|([kKMGTPE]i?)?B?)$
                              type: string
                            minSize:
                              maxLength: 32
                              pattern: ^[0-9]+(\.[0-9]+)? ?([kKMGTPE]i?)?B?$
                              type: string
                          type: object
                      required:
                      - name
                      type: object
                    sysctlConfig:
                      description: Sets kernel parameters (Talos 1.14).
                      properties:
                        params:
                          additionalProperties:
                            type: string
                          maxProperties: 256
                          type: object
                      type: object
                    sysfsConfig:
                      description: Sets values in /sys (Talos 1.14).
                      properties:
                        params:
                          additionalProperties:
                            type: string
                          maxProperties: 256
                          type: object
                      type: object
                    tcpProbeConfig:
                      description: Marks the network as up only while a TCP endpoint
                        answers (Talos 1.13).
                      properties:
                        endpoint:
                          maxLength: 1024
                          type: string
                        failureThreshold:
                          type: integer
                        interval:
                          maxLength: 64
                          pattern: ^(\d+(\.\d+)?([num]?s|m|h))+$
                          type: string
                        name:
                          maxLength: 1024
                          minLength: 1
                          type: string
                        timeout:
                          maxLength: 64
                          pattern: ^(\d+(\.\d+)?([num]?s|m|h))+$
                          type: string
                      required:
                      - name
                      type: object
                    timeSyncConfig:
                      description: Sets the time servers.
                      properties:
                        bootTimeout:
                          maxLength: 64
                          pattern: ^(\d+(\.\d+)?([num]?s|m|h))+$
                          type: string
                        enabled:
                          type: boolean
                        ntp:
                          properties:
                            servers:
                              items:
                                maxLength: 1024
                                type: string
                              maxItems: 128
                              type: array
                            useNTS:
                              type: boolean
                          type: object
                        ptp:
                          properties:
                            devices:
                              items:
                                maxLength: 1024
                                type: string
                              maxItems: 128
                              type: array
                          type: object
                      type: object
                    trustedRootsConfig:
                      description: Adds certificate authorities that the machine trusts.
                      properties:
                        certificates:
                          maxLength: 262144
                          type: string
                        name:
                          maxLength: 1024
                          minLength: 1
                          type: string
                      required:
                      - name
                      type: object
                    udevRulesConfig:
                      description: Adds udev rules (Talos 1.14).
                      properties:
                        rules:
                          items:
                            maxLength: 1024
                            type: string
                          maxItems: 128
                          type: array
                      type: object
                    unattendedInstallConfig:
                      description: Sets what is installed to which disk (Talos 1.14).
                      properties:
                        installer:
                          properties:
                            image:
                              maxLength: 1024
                              type: string
                          type: object
                        provisioning:
                          properties:
                            diskSelector:
                              properties:
                                match:
                                  maxLength: 4096
                                  minLength: 1
                                  type: string
                              type: object
                            wipe:
                              type: boolean
                          type: object
                        reboot:
                          type: boolean
                      type: object
                    userVolumeConfig:
                      description: Adds a volume, mounted at /var/mnt/<name>.
                      properties:
                        encryption:
                          properties:
                            allowDiscards:
                              type: boolean
                            blockSize:
                              minimum: 0
                              type: integer
                            cipher:
                              maxLength: 1024
                              type: string
                            keySize:
                              minimum: 0
                              type: integer
                            keys:
                              items:
                                properties:
                                  kms:
                                    properties:
                                      endpoint:
                                        maxLength: 1024
                                        type: string
                                    type: object
                                  lockToState:
                                    type: boolean
                                  nodeID:
                                    type: object
                                  slot:
                                    type: integer
                                  static:
                                    properties:
                                      passphrase:
                                        description: 'Rejected: a credential; use
                                          passphraseSecretRef.'
                                        type: string
                                        x-kubernetes-validations:
                                        - message: a credential; use passphraseSecretRef
                                          reason: FieldValueForbidden
                                          rule: "false"
                                      passphraseSecretRef:
                                        properties:
                                          key:
                                            maxLength: 253
                                            pattern: ^[-._a-zA-Z0-9]+$
                                            type: string
                                          name:
                                            maxLength: 253
                                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                            type: string
                                        required:
                                        - key
                                        - name
                                        type: object
                                    type: object
                                  tpm:
                                    properties:
                                      checkSecurebootStatusOnEnroll:
                                        type: boolean
                                      options:
                                        properties:
                                          pcrs:
                                            items:
                                              type: integer
                                            maxItems: 128
                                            type: array
                                        type: object
                                    type: object
                                type: object
                              maxItems: 128
                              type: array
                            options:
                              items:
                                maxLength: 1024
                                type: string
                              maxItems: 128
                              type: array
                            provider:
                              enum:
                              - luks2
                              type: string
                          type: object
                        filesystem:
                          properties:
                            projectQuotaSupport:
                              type: boolean
                            type:
                              enum:
                              - none
                              - xfs
                              - ext4
                              - virtiofs
                              - btrfs
                              type: string
                            xfs:
                              properties:
                                minAllocationGroupSize:
                                  maxLength: 32
                                  pattern: ^[0-9]+(\.[0-9]+)? ?([kKMGTPE]i?)?B?$
                                  type: string
                              type: object
                          type: object
                        mount:
                          properties:
                            disableAccessTime:
                              type: boolean
                            secure:
                              type: boolean
                          type: object
                        name:
                          maxLength: 1024
                          minLength: 1
                          type: string
                        provisioning:
                          properties:
                            diskSelector:
                              properties:
                                match:
                                  maxLength: 4096
                                  minLength: 1
                                  type: string
                              type: object
                            grow:
                              type: boolean
                            maxSize:
                              maxLength: 32
                              pattern: ^-?[0-9]+(\.[0-9]+)? ?(%|([kKMGTPE]i?)?B?)$
                              type: string
                            minSize:
                              maxLength: 32
                              pattern: ^[0-9]+(\.[0-9]+)? ?([kKMGTPE]i?)?B?$
                              type: string
                          type: object
                        scrub:
                          properties:
                            enabled:
                              type: boolean
                            interval:
                              maxLength: 64
                              pattern: ^(\d+(\.\d+)?([num]?s|m|h))+$
                              type: string
                          type: object
                        trim:
                          properties:
                            enabled:
                              type: boolean
                            interval:
                              maxLength: 64
                              pattern: ^(\d+(\.\d+)?([num]?s|m|h))+$
                              type: string
                          type: object
                        volumeType:
                          enum:
                          - partition
                          - disk
                          - directory
                          type: string
                      required:
                      - name
                      type: object
                    vethConfig:
                      description: Adds a pair of virtual links (Talos 1.14).
                      properties:
                        addresses:
                          items:
                            properties:
                              address:
                                maxLength: 64
                                pattern: ^[0-9a-fA-F:.]+/[0-9]{1,3}$|\$\(
                                type: string
                              routePriority:
                                maximum: 4294967295
                                minimum: 0
                                type: integer
                            type: object
                          maxItems: 128
                          type: array
                        mtu:
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                        multicast:
                          type: boolean
                        name:
                          maxLength: 1024
                          minLength: 1
                          type: string
                        peer:
                          properties:
                            addresses:
                              items:
                                properties:
                                  address:
                                    maxLength: 64
                                    pattern: ^[0-9a-fA-F:.]+/[0-9]{1,3}$|\$\(
                                    type: string
                                  routePriority:
                                    maximum: 4294967295
                                    minimum: 0
                                    type: integer
                                type: object
                              maxItems: 128
                              type: array
                            mtu:
                              maximum: 4294967295
                              minimum: 0
                              type: integer
                            multicast:
                              type: boolean
                            name:
                              maxLength: 1024
                              type: string
                            routes:
                              items:
                                properties:
                                  destination:
                                    maxLength: 64
                                    pattern: ^[0-9a-fA-F:.]+/[0-9]{1,3}$|\$\(
                                    type: string
                                  gateway:
                                    maxLength: 64
                                    pattern: ^[0-9a-fA-F:.]+(%[0-9A-Za-z._-]+)?$|\$\(
                                    type: string
                                  metric:
                                    maximum: 4294967295
                                    minimum: 0
                                    type: integer
                                  mtu:
                                    maximum: 4294967295
                                    minimum: 0
                                    type: integer
                                  source:
                                    maxLength: 64
                                    pattern: ^[0-9a-fA-F:.]+(%[0-9A-Za-z._-]+)?$|\$\(
                                    type: string
                                  table:
                                    pattern: ^(unspec|default|main|local|[0-9]{1,10})$
                                    x-kubernetes-int-or-string: true
                                type: object
                              maxItems: 128
                              type: array
                            up:
                              type: boolean
                          type: object
                        routes:
                          items:
                            properties:
                              destination:
                                maxLength: 64
                                pattern: ^[0-9a-fA-F:.]+/[0-9]{1,3}$|\$\(
                                type: string
                              gateway:
                                maxLength: 64
                                pattern: ^[0-9a-fA-F:.]+(%[0-9A-Za-z._-]+)?$|\$\(
                                type: string
                              metric:
                                maximum: 4294967295
                                minimum: 0
                                type: integer
                              mtu:
                                maximum: 4294967295
                                minimum: 0
                                type: integer
                              source:
                                maxLength: 64
                                pattern: ^[0-9a-fA-F:.]+(%[0-9A-Za-z._-]+)?$|\$\(
                                type: string
                              table:
                                pattern: ^(unspec|default|main|local|[0-9]{1,10})$
                                x-kubernetes-int-or-string: true
                            type: object
                          maxItems: 128
                          type: array
                        up:
                          type: boolean
                      required:
                      - name
                      type: object
                    vlanConfig:
                      description: Adds a VLAN to a link.
                      properties:
                        addresses:
                          items:
                            properties:
                              address:
                                maxLength: 64
                                pattern: ^[0-9a-fA-F:.]+/[0-9]{1,3}$|\$\(
                                type: string
                              routePriority:
                                maximum: 4294967295
                                minimum: 0
                                type: integer
                            type: object
                          maxItems: 128
                          type: array
                        mtu:
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                        multicast:
                          type: boolean
                        name:
                          maxLength: 1024
                          minLength: 1
                          type: string
                        parent:
                          maxLength: 1024
                          type: string
                        routes:
                          items:
                            properties:
                              destination:
                                maxLength: 64
                                pattern: ^[0-9a-fA-F:.]+/[0-9]{1,3}$|\$\(
                                type: string
                              gateway:
                                maxLength: 64
                                pattern: ^[0-9a-fA-F:.]+(%[0-9A-Za-z._-]+)?$|\$\(
                                type: string
                              metric:
                                maximum: 4294967295
                                minimum: 0
                                type: integer
                              mtu:
                                maximum: 4294967295
                                minimum: 0
                                type: integer
                              source:
                                maxLength: 64
                                pattern: ^[0-9a-fA-F:.]+(%[0-9A-Za-z._-]+)?$|\$\(
                                type: string
                              table:
                                pattern: ^(unspec|default|main|local|[0-9]{1,10})$
                                x-kubernetes-int-or-string: true
                            type: object
                          maxItems: 128
                          type: array
                        up:
                          type: boolean
                        vlanID:
                          maximum: 65535
                          minimum: 0
                          type: integer
                        vlanMode:
                          enum:
                          - 802.1q
                          - 802.1ad
                          type: string
                      required:
                      - name
                      type: object
                    volumeConfig:
                      description: Sets size, disk and encryption of a system volume,
                        such as EPHEMERAL or STATE.
                      properties:
                        encryption:
                          properties:
                            allowDiscards:
                              type: boolean
                            blockSize:
                              minimum: 0
                              type: integer
                            cipher:
                              maxLength: 1024
                              type: string
                            keySize:
                              minimum: 0
                              type: integer
                            keys:
                              items:
                                properties:
                                  kms:
                                    properties:
                                      endpoint:
                                        maxLength: 1024
                                        type: string
                                    type: object
                                  lockToState:
                                    type: boolean
                                  nodeID:
                                    type: object
                                  slot:
                                    type: integer
                                  static:
                                    properties:
                                      passphrase:
                                        description: 'Rejected: a credential; use
                                          passphraseSecretRef.'
                                        type: string
                                        x-kubernetes-validations:
                                        - message: a credential; use passphraseSecretRef
                                          reason: FieldValueForbidden
                                          rule: "false"
                                      passphraseSecretRef:
                                        properties:
                                          key:
                                            maxLength: 253
                                            pattern: ^[-._a-zA-Z0-9]+$
                                            type: string
                                          name:
                                            maxLength: 253
                                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                            type: string
                                        required:
                                        - key
                                        - name
                                        type: object
                                    type: object
                                  tpm:
                                    properties:
                                      checkSecurebootStatusOnEnroll:
                                        type: boolean
                                      options:
                                        properties:
                                          pcrs:
                                            items:
                                              type: integer
                                            maxItems: 128
                                            type: array
                                        type: object
                                    type: object
                                type: object
                              maxItems: 128
                              type: array
                            options:
                              items:
                                maxLength: 1024
                                type: string
                              maxItems: 128
                              type: array
                            provider:
                              enum:
                              - luks2
                              type: string
                          type: object
                        filesystem:
                          properties:
                            xfs:
                              properties:
                                minAllocationGroupSize:
                                  maxLength: 32
                                  pattern: ^[0-9]+(\.[0-9]+)? ?([kKMGTPE]i?)?B?$
                                  type: string
                              type: object
                          type: object
                        mount:
                          properties:
                            disableAccessTime:
                              type: boolean
                            secure:
                              type: boolean
                          type: object
                        name:
                          maxLength: 1024
                          minLength: 1
                          type: string
                        provisioning:
                          properties:
                            diskSelector:
                              properties:
                                match:
                                  maxLength: 4096
                                  minLength: 1
                                  type: string
                              type: object
                            grow:
                              type: boolean
                            maxSize:
                              maxLength: 32
                              pattern: ^-?[0-9]+(\.[0-9]+)? ?(%|([kKMGTPE]i?)?B?)$
                              type: string
                            minSize:
                              maxLength: 32
                              pattern: ^[0-9]+(\.[0-9]+)? ?([kKMGTPE]i?)?B?$
                              type: string
                          type: object
                        scrub:
                          properties:
                            enabled:
                              type: boolean
                            interval:
                              maxLength: 64
                              pattern: ^(\d+(\.\d+)?([num]?s|m|h))+$
                              type: string
                          type: object
                        trim:
                          properties:
                            enabled:
                              type: boolean
                            interval:
                              maxLength: 64
                              pattern: ^(\d+(\.\d+)?([num]?s|m|h))+$
                              type: string
                          type: object
                      required:
                      - name
                      type: object
                    vrfConfig:
                      description: Adds a virtual routing and forwarding domain (Talos
                        1.13).
                      properties:
                        addresses:
                          items:
                            properties:
                              address:
                                maxLength: 64
                                pattern: ^[0-9a-fA-F:.]+/[0-9]{1,3}$|\$\(
                                type: string
                              routePriority:
                                maximum: 4294967295
                                minimum: 0
                                type: integer
                            type: object
                          maxItems: 128
                          type: array
                        hardwareAddr:
                          maxLength: 400
                          pattern: ^([0-9a-fA-F]{2}:)*[0-9a-fA-F]{2}$|\$\(
                          type: string
                        links:
                          items:
                            maxLength: 1024
                            type: string
                          maxItems: 128
                          type: array
                        mtu:
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                        multicast:
                          type: boolean
                        name:
                          maxLength: 1024
                          minLength: 1
                          type: string
                        routes:
                          items:
                            properties:
                              destination:
                                maxLength: 64
                                pattern: ^[0-9a-fA-F:.]+/[0-9]{1,3}$|\$\(
                                type: string
                              gateway:
                                maxLength: 64
                                pattern: ^[0-9a-fA-F:.]+(%[0-9A-Za-z._-]+)?$|\$\(
                                type: string
                              metric:
                                maximum: 4294967295
                                minimum: 0
                                type: integer
                              mtu:
                                maximum: 4294967295
                                minimum: 0
                                type: integer
                              source:
                                maxLength: 64
                                pattern: ^[0-9a-fA-F:.]+(%[0-9A-Za-z._-]+)?$|\$\(
                                type: string
                              table:
                                pattern: ^(unspec|default|main|local|[0-9]{1,10})$
                                x-kubernetes-int-or-string: true
                            type: object
                          maxItems: 128
                          type: array
                        table:
                          pattern: ^(unspec|default|main|local|[0-9]{1,10})$
                          x-kubernetes-int-or-string: true
                        up:
                          type: boolean
                      required:
                      - name
                      type: object
                    watchdogTimerConfig:
                      description: Sets up the hardware watchdog.
                      properties:
                        device:
                          maxLength: 1024
                          type: string
                        timeout:
                          maxLength: 64
                          pattern: ^(\d+(\.\d+)?([num]?s|m|h))+$
                          type: string
                      type: object
                    wireguardConfig:
                      description: Adds a WireGuard link.
                      properties:
                        addresses:
                          items:
                            properties:
                              address:
                                maxLength: 64
                                pattern: ^[0-9a-fA-F:.]+/[0-9]{1,3}$|\$\(
                                type: string
                              routePriority:
                                maximum: 4294967295
                                minimum: 0
                                type: integer
                            type: object
                          maxItems: 128
                          type: array
                        firewallMark:
                          type: integer
                        listenPort:
                          type: integer
                        mtu:
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                        multicast:
                          type: boolean
                        name:
                          maxLength: 1024
                          minLength: 1
                          type: string
                        peers:
                          items:
                            properties:
                              allowedIPs:
                                items:
                                  maxLength: 64
                                  pattern: ^[0-9a-fA-F:.]+/[0-9]{1,3}$|\$\(
                                  type: string
                                maxItems: 128
                                type: array
                              endpoint:
                                maxLength: 80
                                pattern: ^([0-9.]+|\[[0-9a-fA-F:.]+(%[0-9A-Za-z._-]+)?\]):[0-9]{1,5}$|\$\(
                                type: string
                              persistentKeepaliveInterval:
                                maxLength: 64
                                pattern: ^(\d+(\.\d+)?([num]?s|m|h))+$
                                type: string
                              presharedKey:
                                description: 'Rejected: a credential; use presharedKeySecretRef.'
                                type: string
                                x-kubernetes-validations:
                                - message: a credential; use presharedKeySecretRef
                                  reason: FieldValueForbidden
                                  rule: "false"
                              presharedKeySecretRef:
                                properties:
                                  key:
                                    maxLength: 253
                                    pattern: ^[-._a-zA-Z0-9]+$
                                    type: string
                                  name:
                                    maxLength: 253
                                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                    type: string
                                required:
                                - key
                                - name
                                type: object
                              publicKey:
                                maxLength: 1024
                                type: string
                            type: object
                          maxItems: 128
                          type: array
                        privateKey:
                          description: 'Rejected: a credential; use privateKeySecretRef.'
                          type: string
                          x-kubernetes-validations:
                          - message: a credential; use privateKeySecretRef
                            reason: FieldValueForbidden
                            rule: "false"
                        privateKeySecretRef:
                          properties:
                            key:
                              maxLength: 253
                              pattern: ^[-._a-zA-Z0-9]+$
                              type: string
                            name:
                              maxLength: 253
                              pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                              type: string
                          required:
                          - key
                          - name
                          type: object
                        routes:
                          items:
                            properties:
                              destination:
                                maxLength: 64
                                pattern: ^[0-9a-fA-F:.]+/[0-9]{1,3}$|\$\(
                                type: string
                              gateway:
                                maxLength: 64
                                pattern: ^[0-9a-fA-F:.]+(%[0-9A-Za-z._-]+)?$|\$\(
                                type: string
                              metric:
                                maximum: 4294967295
                                minimum: 0
                                type: integer
                              mtu:
                                maximum: 4294967295
                                minimum: 0
                                type: integer
                              source:
                                maxLength: 64
                                pattern: ^[0-9a-fA-F:.]+(%[0-9A-Za-z._-]+)?$|\$\(
                                type: string
                              table:
                                pattern: ^(unspec|default|main|local|[0-9]{1,10})$
                                x-kubernetes-int-or-string: true
                            type: object
                          maxItems: 128
                          type: array
                        up:
                          type: boolean
                      required:
                      - name
                      type: object
                    zswapConfig:
                      description: Sets up compressed swap in memory.
                      properties:
                        maxPoolPercent:
                          type: integer
                        shrinkerEnabled:
                          type: boolean
                      type: object
                  required:
                  - kind
                  type: object
                  x-kubernetes-validations:
                  - message: 'a document sets the field that its kind names, the kind
                      in lower camel case: for example, hostnameConfig for kind HostnameConfig'
                    rule: '[self.kind].all(k,k<''KubePrismConfig''?(k<''FilesystemTrimConfig''?(k<''DiscoveryServiceConfig''?(k<''CRICustomizationConfig''?(k<''BondConfig''?(k<''BlackholeRouteConfig''?(has(self.bgpInstanceConfig)):has(self.blackholeRouteConfig)):k<''BridgeConfig''?(has(self.bondConfig)):k<''CRIBaseRuntimeSpecConfig''?(has(self.bridgeConfig)):has(self.criBaseRuntimeSpecConfig)):k<''ContainerConfig''?(k<''Config''?(has(self.criCustomizationConfig)):has(self.config)):k<''DHCPv4Config''?(has(self.containerConfig)):k<''DHCPv6Config''?(has(self.dhcpv4Config)):has(self.dhcpv6Config)):k<''EventSinkConfig''?(k<''EnvironmentConfig''?(k<''DummyLinkConfig''?(has(self.discoveryServiceConfig)):has(self.dummyLinkConfig)):k<''EtcFileConfig''?(has(self.environmentConfig)):k<''EthernetConfig''?(has(self.etcFileConfig)):has(self.ethernetConfig)):k<''ExtensionServiceConfig''?(k<''ExistingVolumeConfig''?(has(self.eventSinkConfig)):has(self.existingVolumeConfig)):k<''ExternalVolumeConfig''?(has(self.extensionServiceConfig)):k<''FilesystemScrubConfig''?(has(self.externalVolumeConfig)):has(self.filesystemScrubConfig)):k<''KubeAuditPolicyConfig''?(k<''ImageVerificationConfig''?(k<''HTTPProbeConfig''?(k<''HCloudVIPConfig''?(has(self.filesystemTrimConfig)):has(self.hcloudVIPConfig)):k<''HostnameConfig''?(has(self.httpProbeConfig)):k<''ImageCacheConfig''?(has(self.hostnameConfig)):has(self.imageCacheConfig)):k<''KmsgLogConfig''?(k<''KernelModuleConfig''?(has(self.imageVerificationConfig)):has(self.kernelModuleConfig)):k<''KubeAPIServerConfig''?(has(self.kmsgLogConfig)):k<''KubeAdmissionControlConfig''?(has(self.kubeAPIServerConfig)):has(self.kubeAdmissionControlConfig)):k<''KubeCredentialProviderConfig''?(k<''KubeAuthorizerConfig''?(k<''KubeAuthenticationConfig''?(has(self.kubeAuditPolicyConfig)):has(self.kubeAuthenticationConfig)):k<''KubeControllerManagerConfig''?(has(self.kubeAuthorizerConfig)):k<''KubeCoreDNSConfig''?(has(self.kubeControllerManagerConfig)):has(self.kubeCoreDNSConfig)):k<''KubeInlineManifestConfig''?(k<''KubeExternalManifestConfig''?(has(self.kubeCredentialProviderConfig)):k<''KubeFlannelCNIConfig''?(has(self.kubeExternalManifestConfig)):has(self.kubeFlannelCNIConfig)):k<''KubeNetworkConfig''?(has(self.kubeInlineManifestConfig)):k<''KubeNodeConfig''?(has(self.kubeNetworkConfig)):has(self.kubeNodeConfig)):k<''RegistryTLSConfig''?(k<''Layer2VIPConfig''?(k<''KubeStaticPodConfig''?(k<''KubeSchedulerConfig''?(k<''KubeProxyConfig''?(has(self.kubePrismConfig)):has(self.kubeProxyConfig)):k<''KubeSpanConfig''?(has(self.kubeSchedulerConfig)):k<''KubeSpanEndpointsConfig''?(has(self.kubeSpanConfig)):has(self.kubeSpanEndpointsConfig)):k<''KubeletConfig''?(k<''KubeTalosAPIAccessConfig''?(has(self.kubeStaticPodConfig)):has(self.kubeTalosAPIAccessConfig)):k<''LVMLogicalVolumeConfig''?(has(self.kubeletConfig)):k<''LVMVolumeGroupConfig''?(has(self.lvmLogicalVolumeConfig)):has(self.lvmVolumeGroupConfig)):k<''OOMConfig''?(k<''LinkConfig''?(k<''LinkAliasConfig''?(has(self.layer2VIPConfig)):has(self.linkAliasConfig)):k<''NetworkDefaultActionConfig''?(has(self.linkConfig)):k<''NetworkRuleConfig''?(has(self.networkDefaultActionConfig)):has(self.networkRuleConfig)):k<''RawVolumeConfig''?(k<''PCIDriverRebindConfig''?(has(self.oomConfig)):k<''RAIDArrayConfig''?(has(self.pciDriverRebindConfig)):has(self.raidArrayConfig)):k<''RegistryAuthConfig''?(has(self.rawVolumeConfig)):k<''RegistryMirrorConfig''?(has(self.registryAuthConfig)):has(self.registryMirrorConfig)):k<''TrustedRootsConfig''?(k<''SwapVolumeConfig''?(k<''RoutingRuleConfig''?(k<''ResolverConfig''?(has(self.registryTLSConfig)):has(self.resolverConfig)):k<''SecurityProfileConfig''?(has(self.routingRuleConfig)):k<''StaticHostConfig''?(has(self.securityProfileConfig)):has(self.staticHostConfig)):k<''SysfsConfig''?(k<''SysctlConfig''?(has(self.swapVolumeConfig)):has(self.sysctlConfig)):k<''TCPProbeConfig''?(has(self.sysfsConfig)):k<''TimeSyncConfig''?(has(self.tcpProbeConfig)):has(self.timeSyncConfig)):k<''VRFConfig''?(k<''UnattendedInstallConfig''?(k<''UdevRulesConfig''?(has(self.trustedRootsConfig)):has(self.udevRulesConfig)):k<''UserVolumeConfig''?(has(self.unattendedInstallConfig)):k<''VLANConfig''?(has(self.userVolumeConfig)):has(self.vlanConfig)):k<''WatchdogTimerConfig''?(k<''VethConfig''?(has(self.vrfConfig)):k<''VolumeConfig''?(has(self.vethConfig)):has(self.volumeConfig)):k<''WireguardConfig''?(has(self.watchdogTimerConfig)):k<''ZswapConfig''?(has(self.wireguardConfig)):has(self.zswapConfig))'
                maxItems: 128
                minItems: 1
                type: array
                x-kubernetes-list-type: atomic
              layer:
                description: layer is the patch's place in the order Cluster, Role,
                  Pool, Machine. A later layer wins.
                enum:
                - Cluster
                - Role
                - Pool
                - Machine
                type: string
              machineSelector:
                description: |-
                  machineSelector matches labels of the CAPI Machine (for a MachinePool: of its machine template).
                  Unset or empty selects every machine of the targeted Clusters.
                properties:
                  matchExpressions:
                    items:
                      properties:
                        key:
                          type: string
                        operator:
                          type: string
                        values:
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
                    type: object
                type: object
                x-kubernetes-map-type: atomic
              priority:
                description: 'priority orders the patches of one layer: lower first,
                  then by name. Defaults to 0.'
                format: int32
                type: integer
              role:
                description: role limits the patch to control-plane machines or workers.
                  Required with layer Role, forbidden otherwise.
                enum:
                - ControlPlane
                - Worker
                type: string
              values:
                description: |-
                  values is Enabled to replace placeholders such as $(host.address) in the documents' strings for each machine.
                  Defaults to Disabled.
                enum:
                - Enabled
                - Disabled
                type: string
            required:
            - layer
            type: object
            x-kubernetes-validations:
            - message: clusterName and clusterSelector exclude each other
              rule: '!(has(self.clusterName) && has(self.clusterSelector))'
            - message: machineSelector needs clusterName or clusterSelector; a patch
                with neither applies by reference only
              rule: '!has(self.machineSelector) || has(self.clusterName) || has(self.clusterSelector)'
            - message: role must be set with layer Role, and only then
              rule: (self.layer == 'Role') == has(self.role)
            - message: at least one of documents and deletions must be set
              rule: has(self.documents) || has(self.deletions)
          status:
            description: status is the observed state.
            minProperties: 1
            properties:
              conditions:
                description: 'conditions of the TalosConfigPatch: Ready, Valid, Effective,
                  RolledOut, Movable, Paused.'
                items:
                  properties:
                    lastTransitionTime:
                      format: date-time
                      type: string
                    message:
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      minimum: 0
                      type: integer
                    reason:
                      maxLength: 1024
                      minLength: 1
                      pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      type: string
                    status:
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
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
              machines:
                description: machines counts the targeted machines.
                minProperties: 1
                properties:
                  applied:
                    description: applied is how many machines run a config that contains
                      this generation of the patch.
                    format: int32
                    minimum: 0
                    type: integer
                  selected:
                    description: selected is how many machines the patch applies to.
                    format: int32
                    minimum: 0
                    type: integer
                type: object
              observedGeneration:
                description: observedGeneration is the generation that the status
                  was computed from.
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
