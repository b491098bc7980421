# Disk selector with the field in quotes, which compares two texts.
# contract: v1.14
# machine-type: worker
# want: /provisioning/diskSelector/match
# want: is always false
apiVersion: v1alpha1
kind: UserVolumeConfig
name: data
provisioning:
  diskSelector:
    match: '"disk.transport" == "nvme"'
  minSize: 100GiB
