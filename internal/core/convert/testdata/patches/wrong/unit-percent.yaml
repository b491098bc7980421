# More than the whole disk.
# contract: v1.14
# machine-type: worker
# want: /provisioning/maxSize
# want: between 0 and 100
apiVersion: v1alpha1
kind: VolumeConfig
name: EPHEMERAL
provisioning:
  maxSize: 150%
