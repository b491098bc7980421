# One patch for three hosts, of which w3 lacks a value, and a pool whose addresses an IPAM provider allocates.
apiVersion: cluster.x-k8s.io/v1beta2
kind: Cluster
metadata: {name: edge}
spec:
  controlPlaneEndpoint: {host: 192.0.2.10, port: 6443}
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosClusterConfig
metadata: {name: edge}
spec:
  clusterName: edge
  talos: {version: v1.14.7, installer: {platform: metal}}
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata: {name: hosts}
spec:
  layer: Pool
  clusterName: edge
  machineSelector: {matchLabels: {cluster.x-k8s.io/deployment-name: metal}}
  values: Enabled
  documents:
  - kind: HostnameConfig
    hostnameConfig: {hostname: $(host.name)}
  - kind: LinkConfig
    linkConfig:
      name: $(host.values.link)
      addresses: [{address: $(host.address)/24}]
      routes: [{gateway: 192.0.2.1}]
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata: {name: addresses}
spec:
  layer: Pool
  values: Enabled
  documents:
  - kind: LinkConfig
    linkConfig:
      name: eth0
      addresses: [{address: $(ipam.lan.address)/$(ipam.lan.prefix)}]
      routes: [{gateway: $(ipam.lan.gateway)}]
---
apiVersion: cluster.x-k8s.io/v1beta2
kind: MachineDeployment
metadata: {name: metal}
spec:
  clusterName: edge
  replicas: 3
  template:
    spec:
      clusterName: edge
      version: v1.36.1
      bootstrap: {configRef: {apiGroup: bootstrap.ichor.maesh.dev, kind: TalosConfigTemplate, name: metal}}
      infrastructureRef: {apiGroup: infrastructure.ichor.maesh.dev, kind: TalosHostMachineTemplate, name: metal}
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigTemplate
metadata: {name: metal}
spec: {template: {spec: {install: {disk: /dev/sda}}}}
---
apiVersion: infrastructure.ichor.maesh.dev/v1alpha1
kind: TalosHostMachineTemplate
metadata: {name: metal}
spec: {template: {spec: {hostSelector: {}}}}
---
apiVersion: cluster.x-k8s.io/v1beta2
kind: MachineDeployment
metadata: {name: virtual}
spec:
  clusterName: edge
  replicas: 2
  template:
    spec:
      clusterName: edge
      version: v1.36.1
      bootstrap: {configRef: {apiGroup: bootstrap.ichor.maesh.dev, kind: TalosConfigTemplate, name: virtual}}
      infrastructureRef: {apiGroup: infrastructure.cluster.x-k8s.io, kind: VSphereMachineTemplate, name: virtual}
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigTemplate
metadata: {name: virtual}
spec:
  template:
    spec:
      patchRefs: [{name: addresses}]
      addressClaims: [{name: lan, poolRef: {apiGroup: ipam.cluster.x-k8s.io, kind: InClusterIPPool, name: lan}}]
---
apiVersion: infrastructure.ichor.maesh.dev/v1alpha1
kind: TalosHost
metadata: {name: w1}
spec:
  address: 192.0.2.21
  values: {link: eno1}
---
apiVersion: infrastructure.ichor.maesh.dev/v1alpha1
kind: TalosHost
metadata: {name: w2}
spec:
  address: 192.0.2.22
  values: {link: eno2}
---
apiVersion: infrastructure.ichor.maesh.dev/v1alpha1
kind: TalosHost
metadata: {name: w3}
spec:
  address: 192.0.2.23
