# One patch in each layer, and one by reference.
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata:
  name: base
  namespace: fleet
spec:
  layer: Cluster
  clusterSelector:
    matchLabels:
      region: north
  documents:
    - kind: TimeSyncConfig
      timeSyncConfig:
        ntp:
          servers: [ntp.example.com]
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata:
  name: control-plane
  namespace: fleet
spec:
  layer: Role
  role: ControlPlane
  clusterName: edge
  documents:
    - kind: NetworkDefaultActionConfig
      networkDefaultActionConfig:
        ingress: block
    - kind: NetworkRuleConfig
      networkRuleConfig:
        name: cluster
        portSelector:
          ports: [2379-2380, 6443, 10250, 50000-50001]
          protocol: tcp
        ingress:
          - subnet: 10.0.0.0/8
    - kind: NetworkRuleConfig
      networkRuleConfig:
        name: cni
        portSelector:
          ports: [8472]
          protocol: udp
        ingress:
          - subnet: 10.0.0.0/8
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata:
  name: storage
  namespace: fleet
spec:
  layer: Pool
  clusterName: edge
  machineSelector:
    matchLabels:
      pool: storage
  documents:
    # Sparse: the disk selector of the TalosStorage stays.
    - kind: UserVolumeConfig
      userVolumeConfig:
        name: longhorn
        provisioning:
          maxSize: 75%
    - kind: SysctlConfig
      sysctlConfig:
        params:
          vm.max_map_count: "262144"
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata:
  name: w-1
  namespace: fleet
spec:
  layer: Machine
  clusterName: edge
  machineSelector:
    matchLabels:
      machine: w-1
  documents:
    - kind: SysctlConfig
      sysctlConfig:
        params:
          vm.max_map_count: "524288"
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata:
  name: gpu-modules
  namespace: fleet
spec:
  layer: Pool
  documents:
    - kind: Config
      config:
        machine:
          sysctls:
            kernel.pid_max: "4194304"
