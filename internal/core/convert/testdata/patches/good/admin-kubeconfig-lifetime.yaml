# Kubeconfigs made by Talos are valid for a working day.
# contract: v1.14
# machine-type: controlplane
cluster:
  adminKubeconfig:
    certLifetime: 12h
