# Longhorn on the workers of the cluster that make demo creates. In production, prefer a dedicated disk: see ../demo/talosstorage.yaml.
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosStorage
metadata:
  name: longhorn
  namespace: default
spec:
  clusterName: demo
  machineSelector:
    matchLabels:
      cluster.x-k8s.io/deployment-name: demo-workers
  preset: longhorn-v1
  volume:
    type: Directory
