# Calico by its operator, fetched at bootstrap.
# contract: v1.14
# machine-type: controlplane
apiVersion: v1alpha1
kind: KubeFlannelCNIConfig
$patch: delete
---
apiVersion: v1alpha1
kind: KubeExternalManifestConfig
name: tigera-operator
url: https://manifests.corp.example.com/calico/v3.30.2/tigera-operator.yaml
---
apiVersion: v1alpha1
kind: KubeInlineManifestConfig
name: calico-installation
manifest: |
  apiVersion: operator.tigera.io/v1
  kind: Installation
  metadata:
    name: default
  spec:
    calicoNetwork:
      bgp: Disabled
      ipPools:
        - name: default-ipv4-ippool
          blockSize: 26
          cidr: 10.244.0.0/16
          encapsulation: VXLANCrossSubnet
          natOutgoing: Enabled
          nodeSelector: all()
    kubeletVolumePluginPath: None
