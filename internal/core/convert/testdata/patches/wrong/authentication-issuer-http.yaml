# Issuers answer by https, or the API server does not start.
# contract: v1.14
# machine-type: controlplane
# want: issuer
# want: https
apiVersion: v1alpha1
kind: KubeAuthenticationConfig
configuration:
  apiVersion: apiserver.config.k8s.io/v1beta1
  kind: AuthenticationConfiguration
  jwt:
    - issuer:
        url: http://login.corp.example.com
        audiences: [kubernetes]
      claimMappings:
        username:
          claim: email
          prefix: "oidc:"
