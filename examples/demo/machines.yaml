# Each machine boots from installation media into maintenance mode, receives its config, installs Talos and reboots.
# The role comes from Cluster API's control-plane label on the Machine, not from the TalosConfig.
apiVersion: cluster.x-k8s.io/v1beta2
kind: Machine
metadata:
  name: demo-control-plane-1
  namespace: default
  labels:
    cluster.x-k8s.io/cluster-name: demo
    cluster.x-k8s.io/control-plane: ""
spec:
  clusterName: demo
  version: v1.36.1
  bootstrap:
    configRef:
      apiGroup: bootstrap.ichor.maesh.dev
      kind: TalosConfig
      name: demo-control-plane-1
  infrastructureRef:
    apiGroup: infrastructure.ichor.maesh.dev
    kind: SimMachine
    name: demo-control-plane-1
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfig
metadata:
  name: demo-control-plane-1
  namespace: default
spec:
  hostname:
    source: MachineName
  install:
    disk: /dev/sda
---
apiVersion: infrastructure.ichor.maesh.dev/v1alpha1
kind: SimMachine
metadata:
  name: demo-control-plane-1
  namespace: default
spec:
  platform: Metal
  disk: Blank
  firstBoot: Maintenance
---
apiVersion: cluster.x-k8s.io/v1beta2
kind: Machine
metadata:
  name: demo-storage-1
  namespace: default
  labels:
    cluster.x-k8s.io/cluster-name: demo
    pool: storage
    machine: storage-1
    # Labels with this prefix propagate to the Node.
    node.cluster.x-k8s.io/pool: storage
spec:
  clusterName: demo
  version: v1.36.1
  bootstrap:
    configRef:
      apiGroup: bootstrap.ichor.maesh.dev
      kind: TalosConfig
      name: demo-storage-1
  infrastructureRef:
    apiGroup: infrastructure.ichor.maesh.dev
    kind: SimMachine
    name: demo-storage-1
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfig
metadata:
  name: demo-storage-1
  namespace: default
spec:
  hostname:
    source: MachineName
  install:
    diskSelector: disk.size < 500u * GB && disk.transport == "sata"
---
apiVersion: infrastructure.ichor.maesh.dev/v1alpha1
kind: SimMachine
metadata:
  name: demo-storage-1
  namespace: default
spec:
  platform: Metal
  disk: Blank
  firstBoot: Maintenance
---
apiVersion: cluster.x-k8s.io/v1beta2
kind: Machine
metadata:
  name: demo-storage-2
  namespace: default
  labels:
    cluster.x-k8s.io/cluster-name: demo
    pool: storage
    machine: storage-2
    node.cluster.x-k8s.io/pool: storage
spec:
  clusterName: demo
  version: v1.36.1
  bootstrap:
    configRef:
      apiGroup: bootstrap.ichor.maesh.dev
      kind: TalosConfig
      name: demo-storage-2
  infrastructureRef:
    apiGroup: infrastructure.ichor.maesh.dev
    kind: SimMachine
    name: demo-storage-2
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfig
metadata:
  name: demo-storage-2
  namespace: default
spec:
  hostname:
    source: MachineName
  install:
    diskSelector: disk.size < 500u * GB && disk.transport == "sata"
---
apiVersion: infrastructure.ichor.maesh.dev/v1alpha1
kind: SimMachine
metadata:
  name: demo-storage-2
  namespace: default
spec:
  platform: Metal
  disk: Blank
  firstBoot: Maintenance
