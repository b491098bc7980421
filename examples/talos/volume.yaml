# A Talos config fragment in talosctl's format, as input for clusterctl-ichor patch and convert.
apiVersion: v1alpha1
kind: UserVolumeConfig
name: data
provisioning:
  diskSelector:
    match: disk.transport == "nvme"
  minSize: 100GiB
  maxSize: 50%
