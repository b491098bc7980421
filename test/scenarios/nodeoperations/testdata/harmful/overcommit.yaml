apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata: {name: overcommit}
spec:
  clusterName: c
  layer: Cluster
  documents:
    - kind: Config
      config: {machine: {sysctls: {vm.overcommit_memory: "2"}}}
