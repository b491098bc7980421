apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata: {name: dead-mirror}
spec:
  clusterName: c
  layer: Cluster
  documents:
    - kind: RegistryMirrorConfig
      registryMirrorConfig: {name: "*", endpoints: [{url: "http://127.0.0.1:5999"}], skipFallback: true}
