# A pool of one worker for the host of -machine, which may be of another kind than the other hosts.
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigTemplate
metadata:
  name: c-machine
spec:
  template:
    spec:
      platform: Metal
---
apiVersion: infrastructure.ichor.maesh.dev/v1alpha1
kind: TalosHostMachineTemplate
metadata:
  name: c-machine
spec:
  template:
    spec:
      hostSelector:
        matchLabels:
          role: machine
---
apiVersion: cluster.x-k8s.io/v1beta2
kind: MachineDeployment
metadata:
  name: c-machine
spec:
  clusterName: c
  replicas: 1
  template:
    spec:
      clusterName: c
      version: KUBERNETES_VERSION
      bootstrap:
        configRef:
          apiGroup: bootstrap.ichor.maesh.dev
          kind: TalosConfigTemplate
          name: c-machine
      infrastructureRef:
        apiGroup: infrastructure.ichor.maesh.dev
        kind: TalosHostMachineTemplate
        name: c-machine
