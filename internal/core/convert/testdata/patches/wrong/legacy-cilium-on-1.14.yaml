# The Cilium patch of every guide, on a config of the new format.
# contract: v1.14
# machine-type: controlplane
# want: /cluster/network/cni
# want: KubeFlannelCNIConfig
# want: /cluster/proxy/disabled
# want: KubeProxyConfig (enabled)
cluster:
  network:
    cni:
      name: none
  proxy:
    disabled: true
