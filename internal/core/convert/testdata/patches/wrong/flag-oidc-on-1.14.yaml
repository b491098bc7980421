# Authentication is a document of its own now, and the API server takes no flags beside it.
# contract: v1.14
# machine-type: controlplane
# want: oidc-issuer-url
# want: KubeAuthenticationConfig
apiVersion: v1alpha1
kind: KubeAPIServerConfig
extraArgs:
  oidc-issuer-url: https://login.corp.example.com
  oidc-client-id: kubernetes
