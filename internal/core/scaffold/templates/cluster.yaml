{{- define "platform"}}{{if .Container}}Container{{else}}Metal{{end}}{{end -}}

{{- /* Its argument is a list of the field and its value. */ -}}
{{- define "legacy install"}}
  - kind: Config
    config:
      machine:
        install:
{{- if eq (index . 0) "disk"}}
          disk: {{index . 1}}
{{- else}}
          diskSelector:
            {{index . 0}}: {{index . 1}}
{{- end}}
{{- end -}}

{{- define "delete strategy"}}
{{- if not .HasSpareStorage}}
  # With so few storage nodes, replicas have nowhere to move. A Machine is deleted once its volumes have healthy replicas elsewhere.
  delete:
    strategy: WaitHealthy
{{- end}}
{{- end -}}

apiVersion: cluster.x-k8s.io/v1beta2
kind: Cluster
metadata:
  name: {{quote .Name}}
  namespace: {{quote .Namespace}}
spec:
  clusterNetwork:
    pods:
      cidrBlocks: [{{quote .PodSubnet}}]
    services:
      cidrBlocks: [{{quote .ServiceSubnet}}]
  controlPlaneEndpoint:
    host: {{quote .Endpoint}}
    port: 6443
  controlPlaneRef:
    apiGroup: controlplane.ichor.maesh.dev
    kind: TalosControlPlane
    name: {{.Name}}-control-plane
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosClusterConfig
metadata:
  name: {{quote .Name}}
  namespace: {{quote .Namespace}}
spec:
  clusterName: {{quote .Name}}
  talos:
    # Changing the version or the schematic upgrades the nodes in place.
    version: {{.TalosVersion}}
{{- if .BootVersion}}
    # Some hosts have this version installed. Remove the line once they are upgraded.
    bootVersion: {{.BootVersion}}
{{- end}}
    configContract: {{.Contract}}
{{- if .SchematicID}}
    schematicID: {{quote .SchematicID}}
{{- else if not .Schematic.IsZero}}
    schematic:
{{- with .Schematic.Extensions}}
      extensions:
{{- range .}}
      - {{quote .}}
{{- end}}
{{- end}}
{{- with .Schematic.ExtraKernelArgs}}
      extraKernelArgs: {{flow .}}
{{- end}}
{{- if .Schematic.Overlay.Name}}
      overlay: {{flow .Schematic.Overlay}}
{{- end}}
{{- end}}
{{- with .ImageFactory}}
    imageFactory:
      url: {{quote .}}
{{- end}}
{{- if not .Container}}
    installer:
      platform: {{quote .Platform}}
{{- if .SecureBoot}}
      secureBoot: Enabled
{{- end}}
{{- end}}
{{- if not .Workers}}
  allowSchedulingOnControlPlanes: Enabled
{{- end}}
{{- if .ProxyTalosAPI}}
  # Ichor does not dial the control-plane endpoint unless it is listed here.
  talosAPI:
    endpoints: [{{quote .Endpoint}}]
{{- end}}
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata:
  name: {{.Name}}-hosts
  namespace: {{quote .Namespace}}
spec:
  layer: Cluster
  clusterName: {{quote .Name}}
  # Each machine gets the values of its TalosHost.
  values: Enabled
  documents:
  - kind: HostnameConfig
    hostnameConfig:
      hostname: $(host.name)
{{- if and .DiskKey (.Contract.AtLeast 14)}}
  - kind: UnattendedInstallConfig
    unattendedInstallConfig:
      provisioning:
        diskSelector:
          match: $(host.values.{{.DiskKey}})
{{- else if .DiskKey}}
{{- template "legacy install" (list .DiskKey (printf "$(host.values.%s)" .DiskKey))}}
{{- end}}
{{- if .VIP.IsValid}}
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata:
  name: {{.Name}}-vip
  namespace: {{quote .Namespace}}
spec:
  layer: Role
  role: ControlPlane
  clusterName: {{quote .Name}}
  values: Enabled
  documents:
  - kind: Layer2VIPConfig
    layer2VIPConfig:
      name: {{quote .Endpoint}}
      link: $(host.values.link)
{{- end}}
{{- if .SharedStorage}}
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosStorage
metadata:
  name: {{.Name}}-longhorn
  namespace: {{quote .Namespace}}
spec:
  clusterName: {{quote .Name}}
{{- if .Workers}}
  machineSelector:
    matchExpressions:
    - key: cluster.x-k8s.io/control-plane
      operator: DoesNotExist
{{- end}}
  preset: longhorn-v1
  volume:
    type: Directory
{{- template "delete strategy" .}}
{{- end}}
{{- if .Encryption}}
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata:
  name: {{.Name}}-encryption
  namespace: {{quote .Namespace}}
spec:
  layer: Cluster
  clusterName: {{quote .Name}}
  documents:
{{- range list "STATE" "EPHEMERAL"}}
  - kind: VolumeConfig
    volumeConfig:
      name: {{.}}
      encryption:
        provider: luks2
        keys:
        - slot: 0
          {{if eq $.Encryption "TPM"}}tpm{{else}}nodeID{{end}}: {}
{{- end}}
{{- end}}
---
apiVersion: controlplane.ichor.maesh.dev/v1alpha1
kind: TalosControlPlane
metadata:
  name: {{.Name}}-control-plane
  namespace: {{quote .Namespace}}
spec:
  replicas: {{.ControlPlanes}}
  version: {{.KubernetesVersion}}
  machineTemplate:
    spec:
      infrastructureRef:
        apiGroup: infrastructure.ichor.maesh.dev
        kind: TalosHostMachineTemplate
        name: {{.Name}}-control-plane
  talosConfigSpec:
    platform: {{template "platform" .}}
  # Needs no spare host.
  rollout:
    strategy:
      type: InPlace
---
apiVersion: infrastructure.ichor.maesh.dev/v1alpha1
kind: TalosHostMachineTemplate
metadata:
  name: {{.Name}}-control-plane
  namespace: {{quote .Namespace}}
spec:
  template:
    spec:
      hostSelector:
        matchLabels:
          cluster: {{quote .Name}}
          role: control-plane
{{- if .Workers}}
---
apiVersion: cluster.x-k8s.io/v1beta2
kind: MachineDeployment
metadata:
  name: {{.Name}}-workers
  namespace: {{quote .Namespace}}
spec:
  clusterName: {{quote .Name}}
  replicas: {{.Workers}}
  # Needs no spare host: a Machine that must be replaced is deleted first, and its host is reset and claimed again.
  rollout:
    strategy:
      type: RollingUpdate
      rollingUpdate:
        maxSurge: 0
        maxUnavailable: 1
  template:
    spec:
      clusterName: {{quote .Name}}
      # Without a version, the workers follow the TalosControlPlane, and are upgraded in place.
      bootstrap:
        configRef:
          apiGroup: bootstrap.ichor.maesh.dev
          kind: TalosConfigTemplate
          name: {{.Name}}-workers
      infrastructureRef:
        apiGroup: infrastructure.ichor.maesh.dev
        kind: TalosHostMachineTemplate
        name: {{.Name}}-workers
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigTemplate
metadata:
  name: {{.Name}}-workers
  namespace: {{quote .Namespace}}
spec:
  template:
    spec:
      platform: {{template "platform" .}}
---
apiVersion: infrastructure.ichor.maesh.dev/v1alpha1
kind: TalosHostMachineTemplate
metadata:
  name: {{.Name}}-workers
  namespace: {{quote .Namespace}}
spec:
  template:
    spec:
      hostSelector:
        matchLabels:
          cluster: {{quote .Name}}
          role: worker
{{- end}}
