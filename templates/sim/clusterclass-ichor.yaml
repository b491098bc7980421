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
        description: The Talos version that new machines boot, such as v1.14.7. Changing it replaces the machines. Defaults to the image of the machine templates.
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
      image: ghcr.io/siderolabs/installer:v1.14.7
---
apiVersion: infrastructure.ichor.maesh.dev/v1alpha1
kind: SimMachineTemplate
metadata:
  name: ichor-worker
spec:
  template:
    spec:
      image: ghcr.io/siderolabs/installer:v1.14.7
