# Cilium's IPsec key as a manifest: it must exist before the CNI, and goes to a Secret here.
# contract: v1.14
# machine-type: controlplane
apiVersion: v1alpha1
kind: KubeInlineManifestConfig
name: cilium-ipsec-keys
manifest: |
  apiVersion: v1
  kind: Secret
  metadata:
    name: cilium-ipsec-keys
    namespace: kube-system
  stringData:
    note: hunter2
    keys: 3+ rfc4106(gcm(aes)) 70ad1b3c88f1c4e2d9a0b5e6f7a8c9d0e1f20314 128
