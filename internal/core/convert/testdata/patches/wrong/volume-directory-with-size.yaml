# A directory has no size of its own.
# contract: v1.14
# machine-type: worker
# want: provisioning
# want: directory
apiVersion: v1alpha1
kind: UserVolumeConfig
name: local-path
volumeType: directory
provisioning:
  minSize: 10GiB
