# Everything of one worker pool in one file, with comments and anchors as it grew.
# contract: v1.14
# machine-type: worker
---
# --- network -------------------------------------------------
apiVersion: v1alpha1
kind: BondConfig
name: bond0
links: [enp65s0f0np0, enp65s0f1np1]
bondMode: 802.3ad # both switches run MLAG
lacpRate: fast
mtu: &jumbo 9000
---
apiVersion: v1alpha1
kind: VLANConfig
name: storage
vlanID: 300
parent: bond0
mtu: 9000
addresses:
  - address: 10.30.1.17/20
---
apiVersion: v1alpha1
kind: DHCPv4Config
name: bond0
ignoreHostname: true
---
# --- kernel --------------------------------------------------
apiVersion: v1alpha1
kind: SysctlConfig
params:
  vm.max_map_count: "262144"
  vm.nr_hugepages: "2048"
---
apiVersion: v1alpha1
kind: KernelModuleConfig
name: nvme_tcp
---
# --- disks ---------------------------------------------------
apiVersion: v1alpha1
kind: VolumeConfig
name: EPHEMERAL
provisioning:
  diskSelector:
    match: system_disk
  maxSize: 200GiB
---
apiVersion: v1alpha1
kind: UserVolumeConfig
name: longhorn
provisioning:
  diskSelector:
    match: |-
      disk.transport == "nvme" && !system_disk &&
      disk.size > 1u * TB
  minSize: 500GiB
---
# --- kubernetes ----------------------------------------------
apiVersion: v1alpha1
kind: KubeletConfig
config:
  maxPods: 200
  systemReserved: &reserved
    cpu: 250m
    memory: 768Mi
  kubeReserved: *reserved
---
apiVersion: v1alpha1
kind: KubeNodeConfig
labels:
  topology.kubernetes.io/zone: "12"
  node.longhorn.io/create-default-disk: config
annotations:
  node.longhorn.io/default-disks-config: >-
    [{"path": "/var/mnt/longhorn", "allowScheduling": true}]
---
# --- images --------------------------------------------------
apiVersion: v1alpha1
kind: RegistryMirrorConfig
name: docker.io
endpoints:
  - url: https://harbor.corp.example.com/v2/docker-hub
    overridePath: true
