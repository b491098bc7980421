# Flannel on the second interface.
# contract: v1.12
# machine-type: controlplane
cluster:
  network:
    cni:
      name: flannel
      flannel:
        extraArgs:
          - --iface=eth1
