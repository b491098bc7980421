# eBPF is no mode of kube-proxy.
# contract: v1.14
# machine-type: controlplane
# want: mode
# want: nftables
apiVersion: v1alpha1
kind: KubeProxyConfig
mode: ebpf
