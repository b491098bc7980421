# local-path-provisioner on the system disk, for the laptop-sized lab.
# contract: v1.12
# machine-type: worker
apiVersion: v1alpha1
kind: UserVolumeConfig
name: local-path
volumeType: directory
