# A ClusterClass for simulated machines.
# For another provider, replace the templates in the group infrastructure.ichor.maesh.dev.
apiVersion: cluster.x-k8s.io/v1beta2
kind: ClusterClass
metadata:
  name: ichor
spec:
  infrastructure:
    templateRef:
      apiVersion: infrastructure.ichor.maesh.dev/v1alpha1
      kind: SimClusterTemplate
      name: ichor
  controlPlane:
    templateRef:
      apiVersion: controlplane.ichor.maesh.dev/v1alpha1
      kind: TalosControlPlaneTemplate
      name: ichor
    machineInfrastructure:
      templateRef:
        apiVersion: infrastructure.ichor.maesh.dev/v1alpha1
        kind: SimMachineTemplate
        name: ichor
  workers:
    machineDeployments:
    - class: worker
      bootstrap:
        templateRef:
          apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
          kind: TalosConfigTemplate
          name: ichor-worker
      infrastructure:
        templateRef:
          apiVersion: infrastructure.ichor.maesh.dev/v1alpha1
          kind: SimMachineTemplate
          name: ichor-worker
  variables:
  - name: talosVersion
    required: false
    schema:
      openAPIV3Schema:
        type: string
        description: The Talos version that new machines boot, such as v1.14.9. Changing it replaces the machines. Defaults to the image of the machine templates.
        pattern: ^v1\.[0-9]{1,3}\.[0-9]{1,3}(-[0-9A-Za-z.-]+)?$
  - name: configContract
    required: false
    schema:
      openAPIV3Schema:
        type: string
        description: Format of the configs of new machines, such as v1.13. Unset, that of the cluster.
        pattern: ^v1\.[0-9]{1,3}$
  - name: hostnameSource
    required: false
    schema:
      openAPIV3Schema:
        type: string
        description: Where the names of nodes come from.
        enum: [MachineName, InfrastructureMachineName, Automatic]
  - name: installDisk
    required: false
    schema:
      openAPIV3Schema:
        type: string
        description: >-
          Disk that Talos is installed on, such as /dev/sda. Unset, the machines' image is booted as it is. The TalosClusterConfig must say for which
          platform, in spec.talos.installer.platform.
        pattern: ^/dev/.+$
  - name: controlPlanePatches
    required: false
    schema:
      openAPIV3Schema:
        type: array
        description: TalosConfigPatches of the control-plane machines, in the order in which they are applied.
        items:
          type: object
          required: [name]
          properties:
            name:
              type: string
  - name: workerPatches
    required: false
    schema:
      openAPIV3Schema:
        type: array
        description: TalosConfigPatches of the workers, in the order in which they are applied.
        items:
          type: object
          required: [name]
          properties:
            name:
              type: string
  - name: rolloutStrategy
    required: false
    schema:
      openAPIV3Schema:
        type: string
        description: How control-plane machines come to be as they should.
        enum: [InPlace, RollingUpdate, OnDelete]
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
  - name: talosVersion
    enabledIf: '{{ if .talosVersion }}true{{ end }}'
    definitions:
    - selector:
        apiVersion: infrastructure.ichor.maesh.dev/v1alpha1
        kind: SimMachineTemplate
        matchResources:
          controlPlane: true
          machineDeploymentClass:
            names: [worker]
      jsonPatches:
      - op: replace
        path: /spec/template/spec/image
        valueFrom:
          template: ghcr.io/siderolabs/installer:{{ .talosVersion }}
  - name: configContract
    enabledIf: '{{ if .configContract }}true{{ end }}'
    definitions:
    - selector:
        apiVersion: controlplane.ichor.maesh.dev/v1alpha1
        kind: TalosControlPlaneTemplate
        matchResources:
          controlPlane: true
      jsonPatches:
      - op: add
        path: /spec/template/spec/talosConfigSpec/configContract
        valueFrom:
          variable: configContract
    - selector:
        apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
        kind: TalosConfigTemplate
        matchResources:
          machineDeploymentClass:
            names: [worker]
      jsonPatches:
      - op: add
        path: /spec/template/spec/configContract
        valueFrom:
          variable: configContract
  - name: hostnameSource
    enabledIf: '{{ if .hostnameSource }}true{{ end }}'
    definitions:
    - selector:
        apiVersion: controlplane.ichor.maesh.dev/v1alpha1
        kind: TalosControlPlaneTemplate
        matchResources:
          controlPlane: true
      jsonPatches:
      - op: replace
        path: /spec/template/spec/talosConfigSpec/hostname/source
        valueFrom:
          variable: hostnameSource
    - selector:
        apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
        kind: TalosConfigTemplate
        matchResources:
          machineDeploymentClass:
            names: [worker]
      jsonPatches:
      - op: replace
        path: /spec/template/spec/hostname/source
        valueFrom:
          variable: hostnameSource
  - name: installDisk
    enabledIf: '{{ if .installDisk }}true{{ end }}'
    definitions:
    - selector:
        apiVersion: controlplane.ichor.maesh.dev/v1alpha1
        kind: TalosControlPlaneTemplate
        matchResources:
          controlPlane: true
      jsonPatches:
      - op: add
        path: /spec/template/spec/talosConfigSpec/install
        valueFrom:
          template: '{disk: "{{ .installDisk }}"}'
    - selector:
        apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
        kind: TalosConfigTemplate
        matchResources:
          machineDeploymentClass:
            names: [worker]
      jsonPatches:
      - op: add
        path: /spec/template/spec/install
        valueFrom:
          template: '{disk: "{{ .installDisk }}"}'
  - name: controlPlanePatches
    enabledIf: '{{ if .controlPlanePatches }}true{{ end }}'
    definitions:
    - selector:
        apiVersion: controlplane.ichor.maesh.dev/v1alpha1
        kind: TalosControlPlaneTemplate
        matchResources:
          controlPlane: true
      jsonPatches:
      - op: add
        path: /spec/template/spec/talosConfigSpec/patchRefs
        valueFrom:
          variable: controlPlanePatches
  - name: workerPatches
    enabledIf: '{{ if .workerPatches }}true{{ end }}'
    definitions:
    - selector:
        apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
        kind: TalosConfigTemplate
        matchResources:
          machineDeploymentClass:
            names: [worker]
      jsonPatches:
      - op: add
        path: /spec/template/spec/patchRefs
        valueFrom:
          variable: workerPatches
  - name: rolloutStrategy
    enabledIf: '{{ if .rolloutStrategy }}true{{ end }}'
    definitions:
    - selector:
        apiVersion: controlplane.ichor.maesh.dev/v1alpha1
        kind: TalosControlPlaneTemplate
        matchResources:
          controlPlane: true
      jsonPatches:
      - op: add
        path: /spec/template/spec/rollout
        valueFrom:
          template: '{strategy: {type: {{ .rolloutStrategy }}}}'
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
apiVersion: controlplane.ichor.maesh.dev/v1alpha1
kind: TalosControlPlaneTemplate
metadata:
  name: ichor
spec:
  template:
    spec:
      talosConfigSpec:
        hostname:
          source: MachineName
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigTemplate
metadata:
  name: ichor-worker
spec:
  template:
    spec:
      hostname:
        source: MachineName
---
apiVersion: infrastructure.ichor.maesh.dev/v1alpha1
kind: SimClusterTemplate
metadata:
  name: ichor
spec:
  template:
    spec: {}
---
apiVersion: infrastructure.ichor.maesh.dev/v1alpha1
kind: SimMachineTemplate
metadata:
  name: ichor
spec:
  template:
    spec:
      image: ghcr.io/siderolabs/installer:v1.14.9
---
apiVersion: infrastructure.ichor.maesh.dev/v1alpha1
kind: SimMachineTemplate
metadata:
  name: ichor-worker
spec:
  template:
    spec:
      image: ghcr.io/siderolabs/installer:v1.14.9
