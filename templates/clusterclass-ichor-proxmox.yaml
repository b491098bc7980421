# A ClusterClass for Proxmox VE (provider v0.9.0). Use Talos' nocloud image, and run clusterctl init with --ipam in-cluster.
apiVersion: cluster.x-k8s.io/v1beta2
kind: ClusterClass
metadata:
  name: ichor-proxmox
spec:
  infrastructure:
    templateRef:
      apiVersion: infrastructure.cluster.x-k8s.io/v1alpha2
      kind: ProxmoxClusterTemplate
      name: ichor-proxmox
  controlPlane:
    templateRef:
      apiVersion: controlplane.ichor.maesh.dev/v1alpha1
      kind: TalosControlPlaneTemplate
      name: ichor-proxmox
    machineInfrastructure:
      templateRef:
        apiVersion: infrastructure.cluster.x-k8s.io/v1alpha2
        kind: ProxmoxMachineTemplate
        name: ichor-proxmox
    healthCheck:
      checks:
        nodeStartupTimeoutSeconds: 1800
        unhealthyNodeConditions:
        - {type: Ready, status: Unknown, timeoutSeconds: 600}
        - {type: Ready, status: "False", timeoutSeconds: 600}
      remediation:
        triggerIf:
          unhealthyLessThanOrEqualTo: 1
  workers:
    machineDeployments:
    - class: worker
      bootstrap:
        templateRef:
          apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
          kind: TalosConfigTemplate
          name: ichor-proxmox
      infrastructure:
        templateRef:
          apiVersion: infrastructure.cluster.x-k8s.io/v1alpha2
          kind: ProxmoxMachineTemplate
          name: ichor-proxmox
      healthCheck:
        checks:
          nodeStartupTimeoutSeconds: 1800
          unhealthyNodeConditions:
          - {type: Ready, status: Unknown, timeoutSeconds: 600}
          - {type: Ready, status: "False", timeoutSeconds: 600}
        remediation:
          triggerIf:
            unhealthyLessThanOrEqualTo: 1
  variables:
  - name: endpointHost
    required: true
    schema:
      openAPIV3Schema:
        description: The virtual IP of the Kubernetes API, outside ipv4Config.addresses.
        type: string
  - name: ipv4Config
    required: true
    schema:
      openAPIV3Schema:
        description: The addresses of the VMs.
        type: object
        required: [addresses, prefix, gateway]
        properties:
          addresses: {type: array, items: {type: string}}
          prefix: {type: integer}
          gateway: {type: string}
  - name: dnsServers
    required: true
    schema:
      openAPIV3Schema:
        description: The DNS servers of the VMs.
        type: array
        items: {type: string}
  - name: allowedNodes
    required: false
    schema:
      openAPIV3Schema:
        description: The Proxmox nodes over which the VMs are spread.
        type: array
        items: {type: string}
  - name: clone
    required: true
    schema:
      openAPIV3Schema:
        description: The VM template, its boot disk and the network bridge. Changing it replaces the VMs.
        type: object
        required: [sourceNode, templateID, disk, bridge]
        properties:
          sourceNode: {type: string}
          templateID: {type: integer}
          disk: {type: string}
          bridge: {type: string}
  - name: size
    required: true
    schema:
      openAPIV3Schema:
        description: The size of each VM. Changing it replaces the VMs.
        type: object
        required: [sockets, cores, memoryMiB, diskGB]
        properties:
          sockets: {type: integer}
          cores: {type: integer}
          memoryMiB: {type: integer}
          diskGB: {type: integer}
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
  - name: network
    definitions:
    - selector:
        apiVersion: infrastructure.cluster.x-k8s.io/v1alpha2
        kind: ProxmoxClusterTemplate
        matchResources:
          infrastructureCluster: true
      jsonPatches:
      - op: add
        path: /spec/template/spec/controlPlaneEndpoint/host
        valueFrom: {variable: endpointHost}
      - op: add
        path: /spec/template/spec/ipv4Config
        valueFrom: {variable: ipv4Config}
      - op: add
        path: /spec/template/spec/dnsServers
        valueFrom: {variable: dnsServers}
  - name: allowedNodes
    enabledIf: '{{ if .allowedNodes }}true{{ end }}'
    definitions:
    - selector:
        apiVersion: infrastructure.cluster.x-k8s.io/v1alpha2
        kind: ProxmoxClusterTemplate
        matchResources:
          infrastructureCluster: true
      jsonPatches:
      - op: add
        path: /spec/template/spec/allowedNodes
        valueFrom: {variable: allowedNodes}
  - name: machines
    definitions:
    - selector:
        apiVersion: infrastructure.cluster.x-k8s.io/v1alpha2
        kind: ProxmoxMachineTemplate
        matchResources:
          controlPlane: true
          machineDeploymentClass: {names: [worker]}
      jsonPatches:
      - op: add
        path: /spec/template/spec/sourceNode
        valueFrom: {variable: clone.sourceNode}
      - op: add
        path: /spec/template/spec/templateID
        valueFrom: {variable: clone.templateID}
      - op: add
        path: /spec/template/spec/disks/bootVolume/disk
        valueFrom: {variable: clone.disk}
      - op: add
        path: /spec/template/spec/network/networkDevices/0/bridge
        valueFrom: {variable: clone.bridge}
      - op: add
        path: /spec/template/spec/numSockets
        valueFrom: {variable: size.sockets}
      - op: add
        path: /spec/template/spec/numCores
        valueFrom: {variable: size.cores}
      - op: add
        path: /spec/template/spec/memoryMiB
        valueFrom: {variable: size.memoryMiB}
      - op: add
        path: /spec/template/spec/disks/bootVolume/sizeGb
        valueFrom: {variable: size.diskGB}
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
# The provider requires addresses in a template. The variables replace these.
apiVersion: infrastructure.cluster.x-k8s.io/v1alpha2
kind: ProxmoxClusterTemplate
metadata:
  name: ichor-proxmox
spec:
  template:
    spec:
      controlPlaneEndpoint: {host: 203.0.113.2, port: 6443}
      ipv4Config: {addresses: [203.0.113.10-203.0.113.20], prefix: 24, gateway: 203.0.113.1}
      dnsServers: [203.0.113.1]
---
apiVersion: controlplane.ichor.maesh.dev/v1alpha1
kind: TalosControlPlaneTemplate
metadata:
  name: ichor-proxmox
spec:
  template:
    spec:
      talosConfigSpec:
        hostname:
          source: MachineName
      rollout:
        strategy:
          type: RollingUpdate
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigTemplate
metadata:
  name: ichor-proxmox
spec:
  template:
    spec:
      hostname:
        source: MachineName
---
apiVersion: infrastructure.cluster.x-k8s.io/v1alpha2
kind: ProxmoxMachineTemplate
metadata:
  name: ichor-proxmox
spec:
  template:
    spec:
      sourceNode: pve
      templateID: 9000
      full: true
      numSockets: 1
      numCores: 4
      memoryMiB: 8192
      disks:
        bootVolume:
          disk: scsi0
          sizeGb: 50
      network:
        networkDevices:
        - name: net0
          bridge: vmbr0
          model: virtio
          defaultIPv4: true
      # Talos has no cloud-init, and the agent only as an extension.
      checks:
        skipCloudInitStatus: true
        skipQemuGuestAgent: true
      # Talos' cloud controller manager gives the Node this provider ID.
      metadataSettings:
        providerIDInjection: true
