# A cluster with one control-plane machine and two workers. The machines are simulated and listen on loopback addresses.
# For real machines, substitute your infrastructure provider's kinds.
apiVersion: cluster.x-k8s.io/v1beta2
kind: Cluster
metadata:
  name: demo
  namespace: default
  labels:
    site: lab
spec:
  clusterNetwork:
    pods:
      cidrBlocks: [10.244.0.0/16]
    services:
      cidrBlocks: [10.96.0.0/12]
    serviceDomain: cluster.local
  controlPlaneEndpoint:
    host: 127.77.0.1
    port: 6443
  infrastructureRef:
    apiGroup: infrastructure.ichor.maesh.dev
    kind: SimCluster
    name: demo
---
apiVersion: infrastructure.ichor.maesh.dev/v1alpha1
kind: SimCluster
metadata:
  name: demo
  namespace: default
spec:
  controlPlaneEndpoint:
    host: 127.77.0.1
    port: 6443
