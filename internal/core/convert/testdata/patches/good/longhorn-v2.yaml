# Longhorn's SPDK engine: huge pages, NVMe over TCP, a raw partition as a block disk.
# contract: v1.14
# machine-type: worker
apiVersion: v1alpha1
kind: SysctlConfig
params:
  vm.nr_hugepages: "1024"
---
apiVersion: v1alpha1
kind: KernelModuleConfig
name: nvme_tcp
---
apiVersion: v1alpha1
kind: KernelModuleConfig
name: vfio_pci
---
apiVersion: v1alpha1
kind: KernelModuleConfig
name: uio_pci_generic
---
apiVersion: v1alpha1
kind: RawVolumeConfig
name: longhorn-v2
provisioning:
  diskSelector:
    match: disk.transport == "nvme" && !system_disk
  minSize: 500GiB
---
apiVersion: v1alpha1
kind: KubeNodeConfig
labels:
  node.longhorn.io/create-default-disk: config
annotations:
  node.longhorn.io/default-disks-config: '[{"path":"/dev/disk/by-partlabel/r-longhorn-v2","diskType":"block","diskDriver":"auto","allowScheduling":true}]'
