# A ClusterClass for existing TalosHosts. A cluster claims those with the labels cluster: NAME and role: control-plane or worker.
# Rollouts need no spare host. There is no health check, because a remediation erases a disk.
apiVersion: cluster.x-k8s.io/v1beta2
kind: ClusterClass
metadata:
  name: ichor-hosts
spec:
  infrastructure:
    templateRef:
      apiVersion: infrastructure.ichor.maesh.dev/v1alpha1
      kind: TalosHostClusterTemplate
      name: ichor-hosts
  controlPlane:
    templateRef:
      apiVersion: controlplane.ichor.maesh.dev/v1alpha1
      kind: TalosControlPlaneTemplate
      name: ichor-hosts
    machineInfrastructure:
      templateRef:
        apiVersion: infrastructure.ichor.maesh.dev/v1alpha1
        kind: TalosHostMachineTemplate
        name: ichor-hosts-control-plane
  workers:
    machineDeployments:
    - class: worker
      bootstrap:
        templateRef:
          apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
          kind: TalosConfigTemplate
          name: ichor-hosts
      infrastructure:
        templateRef:
          apiVersion: infrastructure.ichor.maesh.dev/v1alpha1
          kind: TalosHostMachineTemplate
          name: ichor-hosts-worker
      rollout:
        strategy:
          type: RollingUpdate
          rollingUpdate:
            maxSurge: 0
            maxUnavailable: 1
  variables:
  - name: installDisk
    required: true
    schema:
      openAPIV3Schema:
        description: The disk that is erased on each host, such as /dev/sda. A host that has Talos keeps it on its disk.
        type: string
        pattern: ^/dev/.+$
  - name: mode
    required: false
    schema:
      openAPIV3Schema:
        description: Automatic (default) runs upgrades, config changes and reboots. PlanOnly pauses them.
        type: string
        enum: [Automatic, PlanOnly]
  - name: windows
    required: false
    schema:
      openAPIV3Schema:
        description: The maintenance windows. Without any, planned work starts at once.
        type: array
        maxItems: 16
        items:
          type: object
          required: [name, cron, durationMinutes]
          properties:
            name: {type: string, minLength: 1, maxLength: 63}
            cron: {type: string, pattern: '^([^ ]+ ){4}[^ ]+$', maxLength: 128}
            durationMinutes: {type: integer, minimum: 1, maximum: 10080}
            timeZone: {type: string, minLength: 1, maxLength: 64}
  - name: after
    required: false
    schema:
      openAPIV3Schema:
        description: The Clusters that must run a new version or a shared patch first, and for how long. By default, nothing waits.
        type: object
        required: [clusterSelector, healthyMinutes]
        properties:
          clusterSelector: {type: object, x-kubernetes-preserve-unknown-fields: true}
          healthyMinutes: {type: integer, minimum: 1, maximum: 129600}
          namespaces: {type: array, maxItems: 64, items: {type: string, maxLength: 63}}
  - name: gates
    required: false
    schema:
      openAPIV3Schema:
        description: Conditions on objects of the workload cluster that must hold before each operation.
        type: array
        maxItems: 16
        items:
          type: object
          required: [name, object, expression, message]
          properties:
            name: {type: string, minLength: 1, maxLength: 63}
            object:
              type: object
              required: [apiVersion, kind]
              properties:
                apiVersion: {type: string, maxLength: 317}
                kind: {type: string, maxLength: 63}
                namespace: {type: string, maxLength: 63}
                name: {type: string, maxLength: 253}
                selector: {type: object, x-kubernetes-preserve-unknown-fields: true}
            expression: {type: string, minLength: 1, maxLength: 2048}
            message: {type: string, minLength: 1, maxLength: 256}
            deletions: {type: string, enum: [Ignore, Hold]}
  - name: upgradePath
    required: false
    schema:
      openAPIV3Schema:
        description: With the mode Stepwise, one edit may cross several minor versions of Talos.
        type: object
        required: [mode]
        properties:
          mode: {type: string, enum: [Stepwise]}
          talosVersions: {type: array, maxItems: 16, items: {type: string, maxLength: 64}}
  - name: maxUnavailableWorkers
    required: false
    schema:
      openAPIV3Schema:
        description: How many workers may be unavailable during node operations, as a number or a percentage. Defaults to 1.
        x-kubernetes-int-or-string: true
        minimum: 1
        pattern: ^([1-9]|[1-9][0-9]|100)%$
  - name: etcdSnapshot
    required: false
    schema:
      openAPIV3Schema:
        description: When etcd snapshots are taken, and where they are stored. Defaults to none.
        type: object
        required: [mode]
        properties:
          mode: {type: string, enum: [BeforeUpgrade, Scheduled, "Off"]}
          schedule: {type: string, maxLength: 128}
          retention: {type: integer, minimum: 1}
          directory: {type: string, maxLength: 512}
          s3:
            type: object
            required: [endpoint, bucket, credentialsSecretRef]
            properties:
              endpoint: {type: string, maxLength: 512}
              bucket: {type: string, maxLength: 63}
              region: {type: string, maxLength: 63}
              prefix: {type: string, maxLength: 512}
              credentialsSecretRef:
                type: object
                required: [name]
                properties:
                  name: {type: string, maxLength: 253}
  patches:
  - name: installDisk
    definitions:
    - selector:
        apiVersion: controlplane.ichor.maesh.dev/v1alpha1
        kind: TalosControlPlaneTemplate
        matchResources:
          controlPlane: true
      jsonPatches:
      - op: add
        path: /spec/template/spec/talosConfigSpec/install/disk
        valueFrom: {variable: installDisk}
    - selector:
        apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
        kind: TalosConfigTemplate
        matchResources:
          machineDeploymentClass: {names: [worker]}
      jsonPatches:
      - op: add
        path: /spec/template/spec/install/disk
        valueFrom: {variable: installDisk}
  - name: hostSelector
    definitions:
    - selector:
        apiVersion: infrastructure.ichor.maesh.dev/v1alpha1
        kind: TalosHostMachineTemplate
        matchResources:
          controlPlane: true
          machineDeploymentClass: {names: [worker]}
      jsonPatches:
      - op: add
        path: /spec/template/spec/hostSelector/matchLabels/cluster
        valueFrom: {variable: builtin.cluster.name}
  - name: controlPlanePatch
    description: Machines wait for the TalosConfigPatch CLUSTER-control-plane, which has the virtual IP.
    definitions:
    - selector:
        apiVersion: controlplane.ichor.maesh.dev/v1alpha1
        kind: TalosControlPlaneTemplate
        matchResources:
          controlPlane: true
      jsonPatches:
      - op: add
        path: /spec/template/spec/talosConfigSpec/patchRefs
        valueFrom: {template: '[{name: "{{ .builtin.cluster.name }}-control-plane"}]'}
  - name: nodeOperations
    description: Creates the field for the next patches. Remove this patch if you add nodeOperations to the template, which it would erase.
    enabledIf: '{{ if or .mode .windows .after .gates .upgradePath .maxUnavailableWorkers .etcdSnapshot }}true{{ end }}'
    definitions:
    - selector:
        apiVersion: controlplane.ichor.maesh.dev/v1alpha1
        kind: TalosControlPlaneTemplate
        matchResources:
          controlPlane: true
      jsonPatches:
      - op: add
        path: /spec/template/spec/nodeOperations
        value: {}
  - name: mode
    enabledIf: '{{ if .mode }}true{{ end }}'
    definitions:
    - selector:
        apiVersion: controlplane.ichor.maesh.dev/v1alpha1
        kind: TalosControlPlaneTemplate
        matchResources:
          controlPlane: true
      jsonPatches:
      - op: add
        path: /spec/template/spec/nodeOperations/mode
        valueFrom: {variable: mode}
  - name: windows
    enabledIf: '{{ if .windows }}true{{ end }}'
    definitions:
    - selector:
        apiVersion: controlplane.ichor.maesh.dev/v1alpha1
        kind: TalosControlPlaneTemplate
        matchResources:
          controlPlane: true
      jsonPatches:
      - op: add
        path: /spec/template/spec/nodeOperations/windows
        valueFrom: {variable: windows}
  - name: after
    enabledIf: '{{ if .after }}true{{ end }}'
    definitions:
    - selector:
        apiVersion: controlplane.ichor.maesh.dev/v1alpha1
        kind: TalosControlPlaneTemplate
        matchResources:
          controlPlane: true
      jsonPatches:
      - op: add
        path: /spec/template/spec/nodeOperations/after
        valueFrom: {variable: after}
  - name: gates
    enabledIf: '{{ if .gates }}true{{ end }}'
    definitions:
    - selector:
        apiVersion: controlplane.ichor.maesh.dev/v1alpha1
        kind: TalosControlPlaneTemplate
        matchResources:
          controlPlane: true
      jsonPatches:
      - op: add
        path: /spec/template/spec/nodeOperations/gates
        valueFrom: {variable: gates}
  - name: upgradePath
    enabledIf: '{{ if .upgradePath }}true{{ end }}'
    definitions:
    - selector:
        apiVersion: controlplane.ichor.maesh.dev/v1alpha1
        kind: TalosControlPlaneTemplate
        matchResources:
          controlPlane: true
      jsonPatches:
      - op: add
        path: /spec/template/spec/nodeOperations/upgradePath
        valueFrom: {variable: upgradePath}
  - name: maxUnavailableWorkers
    enabledIf: '{{ if .maxUnavailableWorkers }}true{{ end }}'
    definitions:
    - selector:
        apiVersion: controlplane.ichor.maesh.dev/v1alpha1
        kind: TalosControlPlaneTemplate
        matchResources:
          controlPlane: true
      jsonPatches:
      - op: add
        path: /spec/template/spec/nodeOperations/maxUnavailableWorkers
        valueFrom: {variable: maxUnavailableWorkers}
  - name: etcdSnapshot
    enabledIf: '{{ if .etcdSnapshot }}true{{ end }}'
    definitions:
    - selector:
        apiVersion: controlplane.ichor.maesh.dev/v1alpha1
        kind: TalosControlPlaneTemplate
        matchResources:
          controlPlane: true
      jsonPatches:
      - op: add
        path: /spec/template/spec/nodeOperations/etcdSnapshot
        valueFrom: {variable: etcdSnapshot}
---
apiVersion: infrastructure.ichor.maesh.dev/v1alpha1
kind: TalosHostClusterTemplate
metadata:
  name: ichor-hosts
---
apiVersion: controlplane.ichor.maesh.dev/v1alpha1
kind: TalosControlPlaneTemplate
metadata:
  name: ichor-hosts
spec:
  template:
    spec:
      talosConfigSpec:
        install:
          disk: /dev/set-by-the-class
      rollout:
        strategy:
          type: InPlace
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigTemplate
metadata:
  name: ichor-hosts
spec:
  template:
    spec:
      install:
        disk: /dev/set-by-the-class
---
apiVersion: infrastructure.ichor.maesh.dev/v1alpha1
kind: TalosHostMachineTemplate
metadata:
  name: ichor-hosts-control-plane
spec:
  template:
    spec:
      hostSelector:
        matchLabels:
          role: control-plane
---
apiVersion: infrastructure.ichor.maesh.dev/v1alpha1
kind: TalosHostMachineTemplate
metadata:
  name: ichor-hosts-worker
spec:
  template:
    spec:
      hostSelector:
        matchLabels:
          role: worker
