apiVersion: cluster.x-k8s.io/v1beta2
kind: Cluster
metadata: {name: lab}
spec:
  controlPlaneEndpoint: {host: 192.0.2.10, port: 6443}
  controlPlaneRef: {apiGroup: controlplane.ichor.maesh.dev, kind: TalosControlPlane, name: cp}
  infrastructureRef: {apiGroup: infrastructure.cluster.x-k8s.io, kind: ProxmoxCluster, name: lab}
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosClusterConfig
metadata: {name: lab}
spec:
  clusterName: lab
  talos: {version: v1.14.1, installer: {platform: metal}}
---
apiVersion: controlplane.ichor.maesh.dev/v1alpha1
kind: TalosControlPlane
metadata: {name: cp}
spec:
  replicas: 3
  version: v1.35.3
  machineTemplate:
    spec:
      infrastructureRef: {apiGroup: infrastructure.cluster.x-k8s.io, kind: ProxmoxMachineTemplate, name: cp-a}
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigTemplate
metadata: {name: boot-a}
spec:
  template:
    spec: {install: {disk: /dev/sda}}
---
apiVersion: cluster.x-k8s.io/v1beta2
kind: MachineDeployment
metadata: {name: workers}
spec:
  clusterName: lab
  replicas: 1
  template:
    spec:
      clusterName: lab
      version: v1.35.3
      bootstrap:
        configRef: {apiGroup: bootstrap.ichor.maesh.dev, kind: TalosConfigTemplate, name: boot-a}
      infrastructureRef: {apiGroup: infrastructure.ichor.maesh.dev, kind: TalosHostMachineTemplate, name: workers}
---
apiVersion: infrastructure.ichor.maesh.dev/v1alpha1
kind: TalosHostMachineTemplate
metadata: {name: workers}
spec: {template: {spec: {hostSelector: {}}}}
---
apiVersion: infrastructure.ichor.maesh.dev/v1alpha1
kind: TalosHost
metadata: {name: node-1}
spec:
  address: 192.0.2.21
  values: {mac: "02:00:5e:aa:bb:0c"}
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata: {name: extra}
spec:
  clusterName: lab
  layer: Role
  role: Worker
  values: Enabled
  documents:
  - {kind: LinkAliasConfig, linkAliasConfig: {name: net0, selector: {match: 'mac(link.permanent_addr) == "$(host.values.mac)"'}}}
  - {kind: LinkConfig, linkConfig: {name: net0, addresses: [{address: $(host.address)/24}], routes: [{gateway: 192.0.2.1}]}}
