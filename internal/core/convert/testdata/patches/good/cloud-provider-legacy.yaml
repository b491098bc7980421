# Hetzner's cloud controller, with the node addresses it hands out.
# contract: v1.12
# machine-type: worker
cluster:
  externalCloudProvider:
    enabled: true
machine:
  kubelet:
    extraArgs:
      cloud-provider: external
