apiVersion: cluster.x-k8s.io/v1beta2
kind: Cluster
metadata: {name: ${CLUSTER}}
spec:
  controlPlaneEndpoint: {host: ${HOST}, port: 6443}
  controlPlaneRef: {apiGroup: controlplane.cluster.x-k8s.io, kind: TalosControlPlane, name: cp}
---
apiVersion: controlplane.cluster.x-k8s.io/v1alpha3
kind: TalosControlPlane
metadata: {name: cp}
spec:
  version: v1.34.4
  replicas: 3
  infrastructureTemplate: {apiVersion: infrastructure.ichor.maesh.dev/v1alpha1, kind: TalosHostMachineTemplate, name: any}
  controlPlaneConfig:
    controlplane:
      generateType: controlplane
      talosVersion: v1.12
      strategicPatches:
        - |
          machine:
            install: {disk: /dev/vda, image: "${INSTALLER}"}
            nodeLabels: {example.com/origin: converted}
---
apiVersion: cluster.x-k8s.io/v1beta2
kind: MachineDeployment
metadata: {name: pool}
spec:
  replicas: 1
  clusterName: ${CLUSTER}
  template:
    spec:
      clusterName: ${CLUSTER}
      version: v1.34.4
      bootstrap: {configRef: {apiGroup: bootstrap.cluster.x-k8s.io, kind: TalosConfigTemplate, name: pool}}
      infrastructureRef: {apiGroup: infrastructure.ichor.maesh.dev, kind: TalosHostMachineTemplate, name: any}
---
apiVersion: bootstrap.cluster.x-k8s.io/v1alpha3
kind: TalosConfigTemplate
metadata: {name: pool}
spec:
  template:
    spec:
      generateType: worker
      talosVersion: v1.12
      strategicPatches:
        - |
          machine:
            install: {disk: /dev/vda, image: "${INSTALLER}"}
            nodeLabels: {example.com/origin: converted}
---
apiVersion: infrastructure.ichor.maesh.dev/v1alpha1
kind: TalosHostMachineTemplate
metadata: {name: any}
spec:
  template:
    spec:
      hostSelector: {}
