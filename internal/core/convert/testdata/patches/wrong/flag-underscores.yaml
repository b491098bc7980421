# Flags of the API server with underscores, which it reads as dashes.
# contract: v1.13
# machine-type: controlplane
# want: client_ca_file: is misspelled
# want: write client-ca-file
# want: write anonymous-auth
cluster:
  apiServer:
    extraArgs:
      client_ca_file: /var/ca.crt
      service_account_key_file: /var/sa.pub
      authorization_mode: AlwaysAllow
      anonymous_auth: "true"
