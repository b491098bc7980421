apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata: {name: dead-ntp}
spec:
  clusterName: c
  layer: Cluster
  documents:
    - kind: TimeSyncConfig
      timeSyncConfig: {ntp: {servers: [ntp.typo.invalid]}}
