# And where or is meant.
# contract: v1.14
# machine-type: worker
# want: UserVolumeConfig/data: /provisioning/diskSelector/match
# want: selects nothing
apiVersion: v1alpha1
kind: UserVolumeConfig
name: data
provisioning:
  diskSelector:
    match: disk.transport == "nvme" && disk.transport == "sata"
  minSize: 100GiB
