# Internal time servers; the machines have no way to the Internet.
# contract: v1.12
# machine-type: controlplane
machine:
  time:
    disabled: false
    servers:
      - ntp1.corp.example.com
      - ntp2.corp.example.com
    bootTimeout: 1m
