# Arguments given twice: a list, which 1.13 does not read.
# contract: v1.13
# machine-type: controlplane
# want: service-account-issuer
# want: v1.14
cluster:
  apiServer:
    extraArgs:
      service-account-issuer:
        - https://api.corp.example.com
        - https://old.corp.example.com
