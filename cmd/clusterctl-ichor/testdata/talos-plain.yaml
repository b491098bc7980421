apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosClusterConfig
metadata:
  name: edge
  namespace: fleet
spec:
  clusterName: edge
  talos:
    version: v1.14.7
    installer:
      platform: metal
