# One equals sign too few.
# contract: v1.14
# machine-type: worker
# want: match
# want: disk.transport = "nvme"
apiVersion: v1alpha1
kind: UserVolumeConfig
name: data
provisioning:
  diskSelector:
    match: disk.transport = "nvme"
  minSize: 10GiB
