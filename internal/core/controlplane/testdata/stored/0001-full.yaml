# A machine of bare metal with everything that a user may say.
spec:
  replicas: 3
  version: v1.36.1
  machineTemplate:
    spec:
      infrastructureRef: {apiGroup: infrastructure.ichor.maesh.dev, kind: SimMachineTemplate, name: cp-1}
  talosConfigSpec:
    install: {disk: /dev/sda}
    hostname: {source: MachineName}
    patchRefs: [{name: gpu}, {name: tuning}]
contract: v1.14
infrastructureAnnotations:
  cluster.x-k8s.io/cloned-from-name: cp-1
  cluster.x-k8s.io/cloned-from-groupkind: SimMachineTemplate.infrastructure.ichor.maesh.dev
config:
  apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
  kind: TalosConfig
  metadata: {name: demo-cp-x7k2p, namespace: default}
  spec:
    install: {disk: /dev/sda}
    hostname: {source: MachineName}
    patchRefs: [{name: gpu}, {name: tuning}]
  status:
    configContract: v1.14
    dataSecretName: demo-cp-x7k2p
machine:
  apiVersion: cluster.x-k8s.io/v1beta2
  kind: Machine
  metadata:
    name: demo-cp-x7k2p
    namespace: default
    creationTimestamp: "2026-03-01T10:00:00Z"
    deletionTimestamp: "2026-11-30T07:59:00Z"
    annotations:
      cluster.x-k8s.io/delete-machine: ""
      controlplane.ichor.maesh.dev/etcd-members: abc,8e9e05c52164694d
      controlplane.ichor.maesh.dev/remediation-for: '{"machine":"demo-cp-8hqzv","timestamp":"2026-03-01T09:00:00Z","retryCount":1}'
      pre-terminate.delete.hook.machine.cluster.x-k8s.io/backup: ""
      pre-terminate.delete.hook.machine.cluster.x-k8s.io/ichor-etcd: ""
    ownerReferences:
    - {apiVersion: controlplane.ichor.maesh.dev/v1alpha1, kind: TalosControlPlane, name: demo-cp, uid: 2b7c0ad4-7f0e-4a55-9c0f-0d8b5c1f3a11, controller: true}
  spec:
    clusterName: demo
    version: v1.36.1
    failureDomain: a
    bootstrap:
      dataSecretName: demo-cp-x7k2p
      configRef: {apiGroup: bootstrap.ichor.maesh.dev, kind: TalosConfig, name: demo-cp-x7k2p}
    infrastructureRef: {apiGroup: infrastructure.ichor.maesh.dev, kind: SimMachine, name: demo-cp-x7k2p}
  status:
    nodeRef: {name: demo-cp-x7k2p}
    addresses:
    - {type: InternalIP, address: "fd00::11"}
    - {type: InternalIP, address: 10.0.0.11}
    - {type: ExternalIP, address: "::ffff:10.0.0.11"}
    - {type: Hostname, address: demo-cp-x7k2p}
    conditions:
    - {type: Deleting, status: "True", reason: WaitingForPreTerminateHook, lastTransitionTime: "2026-11-30T07:59:30Z", message: ""}
