# The older build spelled defaults out in the TalosConfigs and on the Machines; the control plane leaves them unsaid, and the cluster has raised
# its contract since.
apiVersion: controlplane.ichor.maesh.dev/v1alpha1
kind: TalosControlPlane
metadata:
  name: demo-cp
  namespace: default
  uid: 2b7c0ad4-7f0e-4a55-9c0f-0d8b5c1f3a11
  annotations:
    controlplane.ichor.maesh.dev/bootstrap: '{"machine":"demo-cp-x7k2p","done":true}'
spec:
  version: v1.36.1
  machineTemplate:
    spec:
      infrastructureRef: {apiGroup: infrastructure.ichor.maesh.dev, kind: SimMachineTemplate, name: cp-1}
  replicas: 3
  talosConfigSpec:
    install: {disk: /dev/vda}
status:
  initialization: {controlPlaneInitialized: true}
  replicas: 3
---
apiVersion: cluster.x-k8s.io/v1beta2
kind: Machine
metadata:
  name: demo-cp-x7k2p
  namespace: default
  creationTimestamp: "2026-03-01T10:00:00Z"
  labels:
    cluster.x-k8s.io/cluster-name: demo
    cluster.x-k8s.io/control-plane: ""
    cluster.x-k8s.io/control-plane-name: demo-cp
  annotations:
    controlplane.ichor.maesh.dev/etcd-members: a1
    pre-terminate.delete.hook.machine.cluster.x-k8s.io/ichor-etcd: ""
    controlplane.ichor.maesh.dev/had-address: ""
  ownerReferences:
  - {apiVersion: controlplane.ichor.maesh.dev/v1alpha1, kind: TalosControlPlane, name: demo-cp, uid: 2b7c0ad4-7f0e-4a55-9c0f-0d8b5c1f3a11, controller: true}
spec:
  clusterName: demo
  version: v1.36.1
  providerID: sim://default/demo-cp-x7k2p
  minReadySeconds: 0
  deletion: {nodeDeletionTimeoutSeconds: 10}
  readinessGates:
  - {conditionType: APIServerPodHealthy}
  bootstrap:
    dataSecretName: demo-cp-x7k2p
    configRef: {apiGroup: bootstrap.ichor.maesh.dev, kind: TalosConfig, name: demo-cp-x7k2p}
  infrastructureRef: {apiGroup: infrastructure.ichor.maesh.dev, kind: SimMachine, name: demo-cp-x7k2p}
status:
  nodeRef: {name: demo-cp-x7k2p}
  addresses:
  - {type: InternalIP, address: 10.0.0.10}
  conditions:
  - {type: APIServerPodHealthy, status: "True", reason: Healthy, lastTransitionTime: "2026-03-01T10:10:00Z", message: ""}
  - {type: ControllerManagerPodHealthy, status: "True", reason: Healthy, lastTransitionTime: "2026-03-01T10:10:00Z", message: ""}
  - {type: SchedulerPodHealthy, status: "True", reason: Healthy, lastTransitionTime: "2026-03-01T10:10:00Z", message: ""}
  - {type: EtcdMemberHealthy, status: "True", reason: Healthy, lastTransitionTime: "2026-03-01T10:10:00Z", message: ""}
  - {type: TalosHealthy, status: "True", reason: Healthy, lastTransitionTime: "2026-03-01T10:10:00Z", message: ""}
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfig
metadata:
  name: demo-cp-x7k2p
  namespace: default
spec:
  platform: Metal
  install: {disk: /dev/vda, wipe: false, extraKernelArgs: []}
  hostname: {source: Automatic}
  patchRefs: []
status:
  dataSecretName: demo-cp-x7k2p
  initialization: {dataSecretCreated: true}
  configContract: v1.12
---
apiVersion: infrastructure.ichor.maesh.dev/v1alpha1
kind: SimMachine
metadata:
  name: demo-cp-x7k2p
  namespace: default
  annotations:
    cluster.x-k8s.io/cloned-from-name: cp-1
    cluster.x-k8s.io/cloned-from-groupkind: SimMachineTemplate.infrastructure.ichor.maesh.dev
---
apiVersion: cluster.x-k8s.io/v1beta2
kind: Machine
metadata:
  name: demo-cp-b4m9q
  namespace: default
  creationTimestamp: "2026-03-01T11:00:00Z"
  labels:
    cluster.x-k8s.io/cluster-name: demo
    cluster.x-k8s.io/control-plane: ""
    cluster.x-k8s.io/control-plane-name: demo-cp
  annotations:
    controlplane.ichor.maesh.dev/etcd-members: b2
    pre-terminate.delete.hook.machine.cluster.x-k8s.io/ichor-etcd: ""
    controlplane.ichor.maesh.dev/had-address: ""
  ownerReferences:
  - {apiVersion: controlplane.ichor.maesh.dev/v1alpha1, kind: TalosControlPlane, name: demo-cp, uid: 2b7c0ad4-7f0e-4a55-9c0f-0d8b5c1f3a11, controller: true}
spec:
  clusterName: demo
  version: v1.36.1
  providerID: sim://default/demo-cp-b4m9q
  minReadySeconds: 0
  deletion: {nodeDeletionTimeoutSeconds: 10}
  readinessGates:
  - {conditionType: APIServerPodHealthy}
  bootstrap:
    dataSecretName: demo-cp-b4m9q
    configRef: {apiGroup: bootstrap.ichor.maesh.dev, kind: TalosConfig, name: demo-cp-b4m9q}
  infrastructureRef: {apiGroup: infrastructure.ichor.maesh.dev, kind: SimMachine, name: demo-cp-b4m9q}
status:
  nodeRef: {name: demo-cp-b4m9q}
  addresses:
  - {type: InternalIP, address: 10.0.0.11}
  conditions:
  - {type: APIServerPodHealthy, status: "True", reason: Healthy, lastTransitionTime: "2026-03-01T11:10:00Z", message: ""}
  - {type: ControllerManagerPodHealthy, status: "True", reason: Healthy, lastTransitionTime: "2026-03-01T11:10:00Z", message: ""}
  - {type: SchedulerPodHealthy, status: "True", reason: Healthy, lastTransitionTime: "2026-03-01T11:10:00Z", message: ""}
  - {type: EtcdMemberHealthy, status: "True", reason: Healthy, lastTransitionTime: "2026-03-01T11:10:00Z", message: ""}
  - {type: TalosHealthy, status: "True", reason: Healthy, lastTransitionTime: "2026-03-01T11:10:00Z", message: ""}
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfig
metadata:
  name: demo-cp-b4m9q
  namespace: default
spec:
  platform: Metal
  install: {disk: /dev/vda, wipe: false, extraKernelArgs: []}
  hostname: {source: Automatic}
  patchRefs: []
status:
  dataSecretName: demo-cp-b4m9q
  initialization: {dataSecretCreated: true}
  configContract: v1.12
---
apiVersion: infrastructure.ichor.maesh.dev/v1alpha1
kind: SimMachine
metadata:
  name: demo-cp-b4m9q
  namespace: default
  annotations:
    cluster.x-k8s.io/cloned-from-name: cp-1
    cluster.x-k8s.io/cloned-from-groupkind: SimMachineTemplate.infrastructure.ichor.maesh.dev
---
apiVersion: cluster.x-k8s.io/v1beta2
kind: Machine
metadata:
  name: demo-cp-w2z8t
  namespace: default
  creationTimestamp: "2026-03-01T12:00:00Z"
  labels:
    cluster.x-k8s.io/cluster-name: demo
    cluster.x-k8s.io/control-plane: ""
    cluster.x-k8s.io/control-plane-name: demo-cp
  annotations:
    controlplane.ichor.maesh.dev/etcd-members: c3
    pre-terminate.delete.hook.machine.cluster.x-k8s.io/ichor-etcd: ""
    controlplane.ichor.maesh.dev/had-address: ""
  ownerReferences:
  - {apiVersion: controlplane.ichor.maesh.dev/v1alpha1, kind: TalosControlPlane, name: demo-cp, uid: 2b7c0ad4-7f0e-4a55-9c0f-0d8b5c1f3a11, controller: true}
spec:
  clusterName: demo
  version: v1.36.1
  providerID: sim://default/demo-cp-w2z8t
  minReadySeconds: 0
  deletion: {nodeDeletionTimeoutSeconds: 10}
  readinessGates:
  - {conditionType: APIServerPodHealthy}
  bootstrap:
    dataSecretName: demo-cp-w2z8t
    configRef: {apiGroup: bootstrap.ichor.maesh.dev, kind: TalosConfig, name: demo-cp-w2z8t}
  infrastructureRef: {apiGroup: infrastructure.ichor.maesh.dev, kind: SimMachine, name: demo-cp-w2z8t}
status:
  nodeRef: {name: demo-cp-w2z8t}
  addresses:
  - {type: InternalIP, address: 10.0.0.12}
  conditions:
  - {type: APIServerPodHealthy, status: "True", reason: Healthy, lastTransitionTime: "2026-03-01T12:10:00Z", message: ""}
  - {type: ControllerManagerPodHealthy, status: "True", reason: Healthy, lastTransitionTime: "2026-03-01T12:10:00Z", message: ""}
  - {type: SchedulerPodHealthy, status: "True", reason: Healthy, lastTransitionTime: "2026-03-01T12:10:00Z", message: ""}
  - {type: EtcdMemberHealthy, status: "True", reason: Healthy, lastTransitionTime: "2026-03-01T12:10:00Z", message: ""}
  - {type: TalosHealthy, status: "True", reason: Healthy, lastTransitionTime: "2026-03-01T12:10:00Z", message: ""}
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfig
metadata:
  name: demo-cp-w2z8t
  namespace: default
spec:
  platform: Metal
  install: {disk: /dev/vda, wipe: false, extraKernelArgs: []}
  hostname: {source: Automatic}
  patchRefs: []
status:
  dataSecretName: demo-cp-w2z8t
  initialization: {dataSecretCreated: true}
  configContract: v1.12
---
apiVersion: infrastructure.ichor.maesh.dev/v1alpha1
kind: SimMachine
metadata:
  name: demo-cp-w2z8t
  namespace: default
  annotations:
    cluster.x-k8s.io/cloned-from-name: cp-1
    cluster.x-k8s.io/cloned-from-groupkind: SimMachineTemplate.infrastructure.ichor.maesh.dev
