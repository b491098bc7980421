# A Cluster of the ClusterClass in templates/sim.
apiVersion: cluster.x-k8s.io/v1beta2
kind: Cluster
metadata: {name: lab}
spec:
  topology:
    classRef: {name: ichor}
    version: v1.34.3
    controlPlane: {replicas: 3}
    workers: {machineDeployments: [{class: worker, name: workers, replicas: 4}]}
    variables: [{name: talosVersion, value: v1.14.0}]
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosClusterConfig
metadata: {name: lab}
spec: {clusterName: lab, talos: {version: v1.14.7}}
