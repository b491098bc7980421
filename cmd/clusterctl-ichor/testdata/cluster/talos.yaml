apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosClusterConfig
metadata:
  name: edge
  namespace: fleet
spec:
  clusterSelector:
    matchLabels:
      region: north
  talos:
    version: v1.14.7
    installer:
      platform: metal
    pools:
      - name: storage
        machineSelector:
          matchLabels:
            pool: storage
        schematicID: 613e1592b2da41ae5e265e8789429f22e121aab91cb4deb6bc3c0b6262961245
  registries:
    - host: docker.io
      endpoints:
        - url: https://mirror.example.com/v2/docker.io
          overridePath: true
    - host: mirror.example.com
      username: puller
      authSecretRef:
        name: mirror-auth
      tls:
        clientCertificateSecretRef:
          name: mirror-client
    - host: ghcr.io
      authSecretRef:
        name: ghcr-token
  network:
    cni:
      type: None
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosStorage
metadata:
  name: longhorn
  namespace: fleet
spec:
  clusterName: edge
  machineSelector:
    matchLabels:
      pool: storage
  preset: longhorn-v1
  volume:
    type: Partition
    diskSelector: disk.transport == "nvme" && !system_disk
    maxSize: 90%
