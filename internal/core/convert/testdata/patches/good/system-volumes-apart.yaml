# Busy control plane: etcd on its own NVMe, images and logs on the large disk.
# contract: v1.14
# machine-type: controlplane
apiVersion: v1alpha1
kind: VolumeConfig
name: ETCD
provisioning:
  diskSelector:
    match: disk.transport == "nvme" && disk.size < 500u * GB
  minSize: 20GiB
  maxSize: 60GiB
mount:
  disableAccessTime: true
---
apiVersion: v1alpha1
kind: VolumeConfig
name: CRI
provisioning:
  diskSelector:
    match: disk.transport == "sata"
  minSize: 100GiB
---
apiVersion: v1alpha1
kind: VolumeConfig
name: LOG
provisioning:
  diskSelector:
    match: disk.transport == "sata"
  minSize: 5GiB
  maxSize: 20GiB
