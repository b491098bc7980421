# The same before 1.14.
# contract: v1.13
# machine-type: controlplane
cluster:
  coreDNS:
    disabled: true
