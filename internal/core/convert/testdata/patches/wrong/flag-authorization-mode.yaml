# Authorizers are documents of their own.
# contract: v1.14
# machine-type: controlplane
# want: authorization-mode
# want: KubeAuthorizerConfig
apiVersion: v1alpha1
kind: KubeAPIServerConfig
extraArgs:
  authorization-mode: AlwaysAllow
