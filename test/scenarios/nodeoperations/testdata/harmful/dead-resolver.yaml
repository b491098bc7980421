apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata: {name: dead-resolver}
spec:
  clusterName: c
  layer: Cluster
  documents:
    - kind: ResolverConfig
      resolverConfig: {nameservers: [{address: 192.0.2.53}]}
