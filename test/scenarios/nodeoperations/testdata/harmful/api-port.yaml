apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata: {name: api-port}
spec:
  clusterName: c
  layer: Role
  role: ControlPlane
  documents:
    - kind: KubeAPIServerConfig
      kubeAPIServerConfig: {apiPort: 7443}
