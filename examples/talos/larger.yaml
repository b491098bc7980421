# A patch for volume.yaml. The disk selector and minimum size are preserved.
apiVersion: v1alpha1
kind: UserVolumeConfig
name: data
provisioning:
  maxSize: 75%
