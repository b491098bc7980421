# SSD care: trim weekly, scrub monthly, but never trim the archive.
# contract: v1.14
# machine-type: worker
apiVersion: v1alpha1
kind: FilesystemTrimConfig
interval: 168h
---
apiVersion: v1alpha1
kind: FilesystemScrubConfig
interval: 720h
---
apiVersion: v1alpha1
kind: UserVolumeConfig
name: archive
provisioning:
  diskSelector:
    match: disk.rotational
  minSize: 500GiB
filesystem:
  type: btrfs
trim:
  enabled: false
scrub:
  enabled: true
  interval: 360h
