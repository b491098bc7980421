# The disk of the former NAS, mounted as it is.
# contract: v1.12
# machine-type: worker
apiVersion: v1alpha1
kind: ExistingVolumeConfig
name: media
discovery:
  volumeSelector:
    match: volume.partition_label == "MEDIA" && volume.name == "xfs"
mount:
  readOnly: true
