# A machine that boots an image with Talos on it: nothing is said, and nothing is stored.
spec:
  version: v1.36.1
  machineTemplate:
    spec:
      infrastructureRef: {apiGroup: infrastructure.ichor.maesh.dev, kind: SimMachineTemplate, name: cp-1}
infrastructureAnnotations:
  cluster.x-k8s.io/cloned-from-name: cp-1
  cluster.x-k8s.io/cloned-from-groupkind: SimMachineTemplate.infrastructure.ichor.maesh.dev
config:
  apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
  kind: TalosConfig
  metadata: {name: demo-cp-x7k2p, namespace: default}
machine:
  apiVersion: cluster.x-k8s.io/v1beta2
  kind: Machine
  metadata: {name: demo-cp-x7k2p, namespace: default, creationTimestamp: "2026-03-01T10:00:00Z"}
  spec:
    clusterName: demo
    version: v1.36.1
    bootstrap:
      configRef: {apiGroup: bootstrap.ichor.maesh.dev, kind: TalosConfig, name: demo-cp-x7k2p}
    infrastructureRef: {apiGroup: infrastructure.ichor.maesh.dev, kind: SimMachine, name: demo-cp-x7k2p}
