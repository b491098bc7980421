apiVersion: cluster.x-k8s.io/v1beta2
kind: Cluster
metadata: {name: fir}
spec:
  controlPlaneEndpoint: {host: 192.0.2.10, port: 6443}
  controlPlaneRef: {apiGroup: controlplane.ichor.maesh.dev, kind: TalosControlPlane, name: fir-cp}
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosClusterConfig
metadata: {name: fir}
spec: {clusterName: fir, talos: {version: v1.14.1, installer: {platform: metal}}}
---
apiVersion: controlplane.ichor.maesh.dev/v1alpha1
kind: TalosControlPlane
metadata: {name: fir-cp}
spec:
  version: v1.35.4
  replicas: 3
  rollout: {strategy: {type: InPlace}}
  machineTemplate: {spec: {infrastructureRef: {apiGroup: infrastructure.ichor.maesh.dev, kind: TalosHostMachineTemplate, name: fir-cp}}}
  talosConfigSpec: {install: {disk: /dev/sda}}
---
apiVersion: infrastructure.ichor.maesh.dev/v1alpha1
kind: TalosHostMachineTemplate
metadata: {name: fir-cp}
spec: {template: {spec: {hostSelector: {matchLabels: {cluster: fir-cp}}}}}
---
apiVersion: infrastructure.ichor.maesh.dev/v1alpha1
kind: TalosHostMachineTemplate
metadata: {name: fir}
spec: {template: {spec: {hostSelector: {matchLabels: {cluster: fir}}}}}
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigTemplate
metadata: {name: fir-workers}
spec: {template: {spec: {install: {disk: /dev/sda}}}}
---
apiVersion: cluster.x-k8s.io/v1beta2
kind: MachineDeployment
metadata: {name: fir-workers}
spec:
  clusterName: fir
  replicas: 3
  rollout: {strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 0, maxUnavailable: 1}}}
  template:
    spec:
      clusterName: fir
      version: v1.35.4
      bootstrap: {configRef: {apiGroup: bootstrap.ichor.maesh.dev, kind: TalosConfigTemplate, name: fir-workers}}
      infrastructureRef: {apiGroup: infrastructure.ichor.maesh.dev, kind: TalosHostMachineTemplate, name: fir}
