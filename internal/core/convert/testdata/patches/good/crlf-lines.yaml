# Saved on Windows: line ends of two characters.
# contract: v1.14
# machine-type: worker
apiVersion: v1alpha1
kind: KernelModuleConfig
name: br_netfilter
---
apiVersion: v1alpha1
kind: SysctlConfig
params:
  net.bridge.bridge-nf-call-iptables: "1"
