# KubeSpan that also carries pod traffic, but not that of the storage network.
# contract: v1.14
# machine-type: controlplane
apiVersion: v1alpha1
kind: KubeSpanConfig
enabled: true
advertiseKubernetesNetworks: true
allowDownPeerBypass: false
filters:
  endpoints:
    - 0.0.0.0/0
  excludeAdvertisedNetworks:
    - 10.110.0.0/16
