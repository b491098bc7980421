# Login with the company's identity provider, by flags.
# contract: v1.13
# machine-type: controlplane
cluster:
  apiServer:
    extraArgs:
      oidc-issuer-url: https://login.corp.example.com/realms/staff
      oidc-client-id: kubernetes
      oidc-username-claim: email
      oidc-username-prefix: "oidc:"
      oidc-groups-claim: groups
      oidc-groups-prefix: "oidc:"
