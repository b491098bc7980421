# VolumeConfig is for Talos' own volumes; others are user volumes.
# contract: v1.14
# machine-type: worker
# want: VolumeConfig
# want: EPHEMERAL
apiVersion: v1alpha1
kind: VolumeConfig
name: longhorn
provisioning:
  diskSelector:
    match: "!system_disk"
  minSize: 10GiB
