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
        description: The disk that is erased on each host, such as /dev/sda. Changing it reinstalls the workers.
        type: string
        pattern: ^/dev/.+$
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
