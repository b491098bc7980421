# The same for a cluster with the older config format; no kubelet mounts are needed any more.
# contract: v1.13
# machine-type: worker
machine:
  nodeLabels:
    node.longhorn.io/create-default-disk: "true"
  sysctls:
    vm.overcommit_memory: "1"
  kernel:
    modules:
      - name: iscsi_tcp
      - name: dm_crypt
---
apiVersion: v1alpha1
kind: UserVolumeConfig
name: longhorn
provisioning:
  diskSelector:
    match: disk.dev_path == "/dev/sdb"
  minSize: 50GiB
  maxSize: 100%
