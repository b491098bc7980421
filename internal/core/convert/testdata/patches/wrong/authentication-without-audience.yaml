# For whom are the tokens?
# contract: v1.14
# machine-type: controlplane
# want: audiences
apiVersion: v1alpha1
kind: KubeAuthenticationConfig
configuration:
  apiVersion: apiserver.config.k8s.io/v1beta1
  kind: AuthenticationConfiguration
  jwt:
    - issuer:
        url: https://login.corp.example.com
      claimMappings:
        username:
          claim: sub
          prefix: ""
