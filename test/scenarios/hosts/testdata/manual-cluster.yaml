# The objects that the examples in docs/kinds need to form a cluster.
apiVersion: cluster.x-k8s.io/v1beta2
kind: Cluster
metadata: {name: my-cluster}
spec:
  controlPlaneEndpoint: {host: 192.0.2.10, port: 6443}
  controlPlaneRef: {apiGroup: controlplane.ichor.maesh.dev, kind: TalosControlPlane, name: my-cluster-control-plane}
---
apiVersion: infrastructure.ichor.maesh.dev/v1alpha1
kind: TalosHostMachineTemplate
metadata: {name: my-cluster-control-plane}
spec:
  template:
    spec:
      hostSelector:
        matchExpressions: [{key: role, operator: DoesNotExist}]
---
apiVersion: cluster.x-k8s.io/v1beta2
kind: MachineDeployment
metadata: {name: my-cluster-workers}
spec:
  clusterName: my-cluster
  replicas: 1
  template:
    metadata:
      labels: {pool: storage}
    spec:
      clusterName: my-cluster
      version: v1.36.1
      bootstrap:
        configRef: {apiGroup: bootstrap.ichor.maesh.dev, kind: TalosConfigTemplate, name: my-cluster-workers}
      infrastructureRef: {apiGroup: infrastructure.ichor.maesh.dev, kind: TalosHostMachineTemplate, name: my-cluster-workers}
