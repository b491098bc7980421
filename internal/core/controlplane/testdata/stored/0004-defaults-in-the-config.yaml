# The TalosConfig has defaults spelled out that the control plane leaves unsaid, and the cluster has raised its contract since.
spec:
  replicas: 1
  version: v1.36.1
  machineTemplate:
    spec:
      infrastructureRef: {apiGroup: infrastructure.ichor.maesh.dev, kind: SimMachineTemplate, name: cp-1}
config:
  apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
  kind: TalosConfig
  metadata: {name: demo-cp-x7k2p, namespace: default}
  spec:
    platform: Cloud
    hostname: {source: Automatic}
    patchRefs: []
  status:
    configContract: v1.12
contract: v1.14
machine:
  apiVersion: cluster.x-k8s.io/v1beta2
  kind: Machine
  metadata: {name: demo-cp-x7k2p, namespace: default, creationTimestamp: "2025-03-01T10:00:00Z"}
  spec:
    clusterName: demo
    version: v1.36.1
    bootstrap: {dataSecretName: demo-cp-x7k2p}
    infrastructureRef: {apiGroup: infrastructure.ichor.maesh.dev, kind: SimMachine, name: demo-cp-x7k2p}
