# To add a host, copy this file and change its names, address, UUID and disks. The TalosHost comes last, so that it is never claimed
# before its settings exist.
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata:
  name: {{.Name}}
  namespace: {{quote .Cluster.Namespace}}
spec:
  layer: Machine
  clusterName: {{quote .Cluster.Name}}
  machineSelector:
    matchLabels:
      {{.HostLabel}}: {{.Name}}
  documents:
  - kind: HostnameConfig
    hostnameConfig:
      hostname: {{.Name}}
{{- with .InstallDisk}}
{{- if $.Cluster.Contract.AtLeast 14}}
  - kind: UnattendedInstallConfig
    unattendedInstallConfig:
      provisioning:
        diskSelector:
          match: {{quote .Expression}}
{{- else}}
  - kind: Config
    config:
      machine:
        install:
{{- if eq .Field "dev_path"}}
          disk: {{quote .Value}}
{{- else if eq .Field "bus_path"}}
          diskSelector:
            busPath: {{quote .Value}}
{{- else}}
          diskSelector:
            {{.Field}}: {{quote .Value}}
{{- end}}
{{- end}}
{{- end}}
{{- if .VIPLink}}
  - kind: Layer2VIPConfig
    layer2VIPConfig:
      name: {{quote .Cluster.Endpoint}}
      link: {{quote .VIPLink}}
{{- end}}
{{- if .Longhorn}}
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosStorage
metadata:
  name: {{.Name}}
  namespace: {{quote .Cluster.Namespace}}
spec:
  clusterName: {{quote .Cluster.Name}}
  machineSelector:
    matchLabels:
      {{.HostLabel}}: {{.Name}}
  preset: longhorn-v1
  volume:
{{- with .LonghornDisk}}
    type: Partition
    diskSelector: {{quote (print .Expression " && !system_disk")}}
    minSize: 1GiB
{{- with $.Cluster.Encryption}}
    encryption:
      keys:
      - slot: 0
        source: {{.}}
{{- end}}
{{- else}}
    type: Directory
{{- end}}
{{- if not .Cluster.HasSpareStorage}}
  # With so few storage nodes, replicas have nowhere to move. A Machine is deleted once its volumes have healthy replicas elsewhere.
  delete:
    strategy: WaitHealthy
{{- end}}
{{- end}}
---
apiVersion: infrastructure.ichor.maesh.dev/v1alpha1
kind: TalosHost
metadata:
  name: {{.Name}}
  namespace: {{quote .Cluster.Namespace}}
  labels:
    cluster: {{quote .Cluster.Name}}
    role: {{if .ControlPlane}}control-plane{{else}}worker{{end}}
spec:
  address: {{quote .Address}}
{{- if .HasUUID}}
  systemUUID: {{quote .SystemUUID}}
{{- end}}
