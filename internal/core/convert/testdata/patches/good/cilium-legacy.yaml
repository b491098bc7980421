# Cilium, as everyone has it from the Talos guide.
# contract: v1.12
# machine-type: controlplane
cluster:
  network:
    cni:
      name: none
  proxy:
    disabled: true
machine:
  features:
    kubePrism:
      enabled: true
      port: 7445
