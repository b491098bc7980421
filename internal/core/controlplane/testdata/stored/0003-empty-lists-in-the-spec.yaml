# A GitOps tool writes empty lists into the control plane; they are lost on the way to the TalosConfig.
spec:
  replicas: 3
  version: v1.36.1
  machineTemplate:
    spec:
      infrastructureRef: {apiGroup: infrastructure.ichor.maesh.dev, kind: SimMachineTemplate, name: cp-1}
  talosConfigSpec:
    install: {disk: /dev/sda, extraKernelArgs: [], wipe: false}
    hostname: {source: Automatic}
    platform: Metal
    patchRefs: []
contract: v1.13
config:
  apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
  kind: TalosConfig
  metadata: {name: demo-cp-x7k2p, namespace: default}
  spec:
    install: {disk: /dev/sda}
  status:
    configContract: v1.13
machine:
  apiVersion: cluster.x-k8s.io/v1beta2
  kind: Machine
  metadata: {name: demo-cp-x7k2p, namespace: default, creationTimestamp: "2026-03-01T10:00:00Z"}
  spec:
    clusterName: demo
    version: v1.36.1
    bootstrap: {dataSecretName: demo-cp-x7k2p}
    infrastructureRef: {apiGroup: infrastructure.ichor.maesh.dev, kind: SimMachine, name: demo-cp-x7k2p}
