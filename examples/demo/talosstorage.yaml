# Longhorn on a dedicated NVMe disk of each machine in the storage pool.
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosStorage
metadata:
  name: longhorn
  namespace: default
spec:
  clusterName: demo
  machineSelector:
    matchLabels:
      pool: storage
  preset: longhorn-v1
  volume:
    type: Partition
    diskSelector: disk.transport == "nvme" && !system_disk
    minSize: 100GiB
  nodeTags: [storage]
  diskTags: [nvme]
