apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata: {name: token-issuer}
spec:
  clusterName: c
  layer: Role
  role: ControlPlane
  documents:
    - kind: KubeAPIServerConfig
      kubeAPIServerConfig: {extraArgs: {service-account-issuer: ["https://oidc.example.com"]}}
