# Cilium in place of flannel and kube-proxy, over KubePrism.
# contract: v1.14
# machine-type: controlplane
apiVersion: v1alpha1
kind: KubeFlannelCNIConfig
$patch: delete
---
apiVersion: v1alpha1
kind: KubeProxyConfig
enabled: false
---
apiVersion: v1alpha1
kind: KubePrismConfig
port: 7445
---
apiVersion: v1alpha1
kind: KubeInlineManifestConfig
name: cilium-namespace
manifest: |
  apiVersion: v1
  kind: Namespace
  metadata:
    name: cilium-secrets
    labels:
      pod-security.kubernetes.io/enforce: privileged
