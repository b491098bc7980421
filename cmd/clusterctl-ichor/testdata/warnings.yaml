# Nothing here is refused, and all of it deserves a word.
apiVersion: cluster.x-k8s.io/v1beta2
kind: Cluster
metadata:
  name: edge
spec:
  controlPlaneRef:
    apiGroup: controlplane.example.com
    kind: Other
    name: edge
---
apiVersion: cluster.x-k8s.io/v1beta2
kind: Machine
metadata:
  name: w-1
spec:
  clusterName: edge
  version: v1.36.1
  failureDomian: a
  bootstrap:
    configRef:
      apiGroup: bootstrap.ichor.maesh.dev
      kind: TalosConfig
      name: w-1
  infrastructureRef:
    apiGroup: infrastructure.cluster.x-k8s.io
    kind: Metal3Machine
    name: w-1
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfig
metadata:
  name: w-1
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfig
metadata:
  name: left-over
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigTemplate
metadata:
  name: left-over
spec:
  template:
    spec:
      configContract: v1.13
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosClusterConfig
metadata:
  name: edge
spec:
  clusterName: edge
  talos:
    version: v1.14.7
  registries:
    - host: docker.io
      endpoints:
        - url: https://mirror.example.com
      authSecretRef:
        name: absent
      username: puller
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosClusterConfig
metadata:
  name: other
spec:
  clusterName: other
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata:
  name: changes-nothing
spec:
  layer: Cluster
  clusterName: edge
  documents:
    - kind: KubePrismConfig
      kubePrismConfig:
        port: 7445
  deletions:
    - kind: Config
      path: /machine/sysctls
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata:
  name: control-plane-only
spec:
  layer: Role
  role: ControlPlane
  clusterName: edge
  documents:
    - kind: KubePrismConfig
      kubePrismConfig:
        port: 7446
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata:
  name: nobody-refers-to-it
spec:
  layer: Pool
  documents:
    - kind: KubePrismConfig
      kubePrismConfig:
        port: 7446
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosStorage
metadata:
  name: no-such-pool
spec:
  clusterName: edge
  machineSelector:
    matchLabels:
      pool: none
  preset: longhorn-v1
---
apiVersion: bootstrap.cluster.x-k8s.io/v1alpha3
kind: TalosConfigTemplate
metadata:
  name: old
