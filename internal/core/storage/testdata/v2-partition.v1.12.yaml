diskPath: /dev/disk/by-partlabel/r-longhorn
nodeAnnotations:
  node.longhorn.io/default-disks-config: '[{"name":"longhorn","path":"/dev/disk/by-partlabel/r-longhorn","diskType":"block","allowScheduling":true}]'
nodeLabels:
  node.longhorn.io/create-default-disk: config
warnings: null
---
version: v1alpha1
machine:
    type: ""
    token: ""
    certSANs: []
    sysctls:
        vm.nr_hugepages: "1024"
    kernel:
        modules:
            - name: nvme_tcp
            - name: vfio_pci
            - name: uio_pci_generic
            - name: ublk_drv
cluster: null
---
apiVersion: v1alpha1
kind: RawVolumeConfig
name: longhorn
provisioning:
    diskSelector:
        match: disk.transport == "nvme" && !system_disk
    maxSize: 80%
