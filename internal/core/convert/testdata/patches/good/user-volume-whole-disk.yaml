# A whole disk for Prometheus, without a partition table.
# contract: v1.13
# machine-type: worker
apiVersion: v1alpha1
kind: UserVolumeConfig
name: prometheus
volumeType: disk
provisioning:
  diskSelector:
    match: disk.serial == "S5H9NS0R401222"
filesystem:
  type: xfs
