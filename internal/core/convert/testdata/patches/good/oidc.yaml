# Two issuers by structured authentication: people by Keycloak, pipelines by GitLab.
# contract: v1.14
# machine-type: controlplane
apiVersion: v1alpha1
kind: KubeAuthenticationConfig
configuration:
  apiVersion: apiserver.config.k8s.io/v1beta1
  kind: AuthenticationConfiguration
  anonymous:
    enabled: true
    conditions:
      - path: /livez
      - path: /readyz
      - path: /healthz
  jwt:
    - issuer:
        url: https://login.corp.example.com/realms/staff
        audiences: [kubernetes]
      claimMappings:
        username:
          claim: email
          prefix: "oidc:"
        groups:
          claim: groups
          prefix: "oidc:"
      claimValidationRules:
        - claim: hd
          requiredValue: corp.example.com
    - issuer:
        url: https://gitlab.corp.example.com
        audiences:
          - kubernetes-ci
          - kubernetes-release
        audienceMatchPolicy: MatchAny
      claimMappings:
        username:
          expression: "'gitlab:' + claims.project_path"
        groups:
          expression: "claims.ref_protected == 'true' ? ['ci:protected'] : ['ci:any']"
        uid:
          claim: sub
        extra:
          - key: corp.example.com/pipeline
            valueExpression: claims.pipeline_id
      userValidationRules:
        - expression: "!user.username.startsWith('system:')"
          message: reserved prefix
