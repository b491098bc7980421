# Arguments given twice: a list, which 1.12 does not read.
# contract: v1.12
# machine-type: controlplane
# want: service-account-issuer
# want: v1.14
cluster:
  apiServer:
    extraArgs:
      service-account-issuer:
        - https://api.corp.example.com
        - https://old.corp.example.com
