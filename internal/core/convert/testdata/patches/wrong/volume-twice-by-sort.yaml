# User volume and existing volume of one name.
# contract: v1.14
# machine-type: worker
# want: media
# want: ExistingVolumeConfig
apiVersion: v1alpha1
kind: UserVolumeConfig
name: media
provisioning:
  diskSelector:
    match: "!system_disk"
  minSize: 10GiB
---
apiVersion: v1alpha1
kind: ExistingVolumeConfig
name: media
discovery:
  volumeSelector:
    match: volume.partition_label == "MEDIA"
