# One patch per layer. Later layers take precedence: run `explain` and look at vm.max_map_count.
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata:
  name: lab
  namespace: default
spec:
  layer: Cluster
  clusterSelector:
    matchLabels:
      site: lab
  documents:
    - kind: TimeSyncConfig
      timeSyncConfig:
        ntp:
          servers: [ntp.lab.example.com]
    - kind: SysctlConfig
      sysctlConfig:
        params:
          vm.max_map_count: "262144"
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata:
  name: workers
  namespace: default
spec:
  layer: Role
  role: Worker
  clusterName: demo
  documents:
    - kind: NetworkDefaultActionConfig
      networkDefaultActionConfig:
        ingress: block
    - kind: NetworkRuleConfig
      networkRuleConfig:
        name: kubelet
        portSelector:
          ports: [10250, 50000]   # includes the Talos API, which upgrades and repairs need
          protocol: tcp
        ingress:
          - subnet: 10.0.0.0/8
    - kind: NetworkRuleConfig
      networkRuleConfig:
        name: flannel
        portSelector:
          ports: [4789]
          protocol: udp
        ingress:
          - subnet: 10.0.0.0/8
    - kind: NetworkRuleConfig
      networkRuleConfig:
        name: node-exporter
        portSelector:
          ports: [9100]
          protocol: tcp
        ingress:
          - subnet: 10.0.0.0/8
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata:
  name: storage-pool
  namespace: default
spec:
  layer: Pool
  clusterName: demo
  machineSelector:
    matchLabels:
      pool: storage
  documents:
    # A sparse patch of the volume that TalosStorage prepares. The disk selector is preserved.
    - kind: UserVolumeConfig
      userVolumeConfig:
        name: longhorn
        provisioning:
          maxSize: 75%
    - kind: SysctlConfig
      sysctlConfig:
        params:
          vm.max_map_count: "524288"
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata:
  name: storage-2
  namespace: default
spec:
  layer: Machine
  clusterName: demo
  machineSelector:
    matchLabels:
      machine: storage-2
  documents:
    - kind: KubeNodeConfig
      kubeNodeConfig:
        labels:
          example.com/rack: r2
  # Removes a document that an earlier layer added.
  deletions:
    - kind: NetworkRuleConfig
      name: node-exporter
