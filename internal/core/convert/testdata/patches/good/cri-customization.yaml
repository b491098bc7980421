# Metrics of containerd and a lower limit for concurrent layers.
# contract: v1.14
# machine-type: worker
apiVersion: v1alpha1
kind: CRICustomizationConfig
name: metrics
content: |
  [metrics]
    address = "0.0.0.0:11234"
---
apiVersion: v1alpha1
kind: CRICustomizationConfig
name: image-pulls
content: |
  [plugins."io.containerd.cri.v1.images"]
    max_concurrent_downloads = 6
    discard_unpacked_layers = false
