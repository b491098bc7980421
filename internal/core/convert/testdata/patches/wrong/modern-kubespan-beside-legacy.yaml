# KubeSpan in both places at once.
# contract: v1.13
# machine-type: worker
# want: /machine/network/kubespan
# want: KubeSpanConfig
machine:
  network:
    kubespan:
      enabled: true
---
apiVersion: v1alpha1
kind: KubeSpanConfig
mtu: 1420
