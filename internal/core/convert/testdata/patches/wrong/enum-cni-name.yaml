# Talos installs no Cilium itself: none is the name to give.
# contract: v1.13
# machine-type: controlplane
# want: cni
# want: none
cluster:
  network:
    cni:
      name: cilium
