- kind: KubeAuthorizerConfig
  kubeAuthorizerConfig:
    name: rbac
    type: RBAC
