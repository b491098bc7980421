# Things that must exist before anything else: a namespace and a runtime class.
# contract: v1.14
# machine-type: controlplane
apiVersion: v1alpha1
kind: KubeInlineManifestConfig
name: platform-namespace
manifest: |
  apiVersion: v1
  kind: Namespace
  metadata:
    name: platform
    labels:
      pod-security.kubernetes.io/enforce: baseline
---
apiVersion: v1alpha1
kind: KubeInlineManifestConfig
name: runtimeclass-nvidia
manifest: |
  apiVersion: node.k8s.io/v1
  kind: RuntimeClass
  metadata:
    name: nvidia
  handler: nvidia
