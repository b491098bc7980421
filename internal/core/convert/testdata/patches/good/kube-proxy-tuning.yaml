# kube-proxy by nftables with a larger table of connections.
# contract: v1.14
# machine-type: controlplane
apiVersion: v1alpha1
kind: KubeProxyConfig
mode: nftables
config:
  apiVersion: kubeproxy.config.k8s.io/v1alpha1
  kind: KubeProxyConfiguration
  metricsBindAddress: 0.0.0.0:10249
  conntrack:
    maxPerCore: 131072
    tcpCloseWaitTimeout: 1h0m0s
  nodePortAddresses:
    - 10.12.0.0/16
  nftables:
    syncPeriod: 30s
