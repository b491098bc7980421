# To add a host, copy this file and change its names, address, UUID and values.
{{- if or .HasDiskPatch .HasOwnStorage}} The TalosHost comes last, so that it is never claimed
# before its settings exist.
{{- end}}
{{- if .HasDiskPatch}}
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
{{- template "legacy install" (list .InstallDisk.LegacyField (quote .InstallDisk.Value))}}
---
{{- end}}
{{- if .HasOwnStorage}}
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
{{- template "delete strategy" .Cluster}}
---
{{- end}}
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
{{- with .Values}}
  values:
{{- range $key, $value := .}}
    {{$key}}: {{quote $value}}
{{- end}}
{{- end}}
