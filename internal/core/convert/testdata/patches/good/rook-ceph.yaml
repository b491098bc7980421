# OSD nodes: raw disks are left to Ceph, only modules, limits and the taint come from here.
# contract: v1.14
# machine-type: worker
apiVersion: v1alpha1
kind: KernelModuleConfig
name: rbd
parameters:
  - single_major=Y
---
apiVersion: v1alpha1
kind: KernelModuleConfig
name: ceph
---
apiVersion: v1alpha1
kind: SysctlConfig
params:
  fs.aio-max-nr: "1048576"
  kernel.pid_max: "4194304"
  vm.swappiness: "10"
---
apiVersion: v1alpha1
kind: KubeNodeConfig
labels:
  topology.rook.io/rack: r12
  storage.corp.example.com/osd: "true"
taints:
  storage.corp.example.com/osd: "true:NoSchedule"
