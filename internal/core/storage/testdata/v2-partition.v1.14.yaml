diskPath: /dev/disk/by-partlabel/r-longhorn
nodeAnnotations:
  node.longhorn.io/default-disks-config: '[{"name":"longhorn","path":"/dev/disk/by-partlabel/r-longhorn","diskType":"block","allowScheduling":true}]'
nodeLabels:
  node.longhorn.io/create-default-disk: config
warnings: null
---
apiVersion: v1alpha1
kind: RawVolumeConfig
name: longhorn
provisioning:
    diskSelector:
        match: disk.transport == "nvme" && !system_disk
    maxSize: 80%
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
kind: KernelModuleConfig
name: ublk_drv
---
apiVersion: v1alpha1
kind: SysctlConfig
params:
    vm.nr_hugepages: "1024"
