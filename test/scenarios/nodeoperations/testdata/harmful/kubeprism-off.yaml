apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata: {name: kubeprism-off}
spec:
  clusterName: c
  layer: Cluster
  deletions:
    - {kind: KubePrismConfig}
