apiVersion: cluster.x-k8s.io/v1beta2
kind: Cluster
metadata: {name: lab}
spec:
  controlPlaneEndpoint: {host: 192.0.2.10, port: 6443}
  controlPlaneRef: {apiGroup: controlplane.ichor.maesh.dev, kind: TalosControlPlane, name: lab}
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosClusterConfig
metadata: {name: lab}
spec:
  clusterName: lab
  talos: {version: v1.13.8, configContract: v1.13, installer: {platform: metal}}
---
apiVersion: controlplane.ichor.maesh.dev/v1alpha1
kind: TalosControlPlane
metadata: {name: lab}
spec:
  replicas: 1
  version: v1.35.4
  talosConfigSpec: {platform: Metal}
  machineTemplate:
    spec:
      infrastructureRef: {apiGroup: infrastructure.ichor.maesh.dev, kind: TalosHostMachineTemplate, name: lab}
---
apiVersion: infrastructure.ichor.maesh.dev/v1alpha1
kind: TalosHostMachineTemplate
metadata: {name: lab}
spec:
  template:
    spec:
      hostSelector: {matchLabels: {role: control-plane}}
---
apiVersion: infrastructure.ichor.maesh.dev/v1alpha1
kind: TalosHost
metadata: {name: lab-cp-1, labels: {role: control-plane}}
spec: {address: 192.0.2.1}
