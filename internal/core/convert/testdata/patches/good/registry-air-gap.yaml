# No way out: everything from one registry, no fallback, images from the cache on the disk.
# contract: v1.14
# machine-type: worker
apiVersion: v1alpha1
kind: RegistryMirrorConfig
name: "*"
endpoints:
  - url: https://registry.airgap.example:5000
skipFallback: true
---
apiVersion: v1alpha1
kind: ImageCacheConfig
local:
  enabled: true
---
apiVersion: v1alpha1
kind: VolumeConfig
name: IMAGECACHE
provisioning:
  diskSelector:
    match: system_disk
  maxSize: 20GiB
