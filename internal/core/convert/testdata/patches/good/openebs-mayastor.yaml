# Mayastor: 2 GiB of huge pages, its module and its label.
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
kind: KubeNodeConfig
labels:
  openebs.io/engine: mayastor
---
apiVersion: v1alpha1
kind: RawVolumeConfig
name: mayastor
provisioning:
  diskSelector:
    match: disk.dev_path == "/dev/nvme1n1"
  minSize: 1TiB
