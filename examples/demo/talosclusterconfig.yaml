# Cluster-wide settings.
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosClusterConfig
metadata:
  name: demo
  namespace: default
spec:
  clusterName: demo
  talos:
    version: v1.14.7
    installer:
      platform: metal
    pools:
      - name: storage
        machineSelector:
          matchLabels:
            pool: storage
        # A schematic with the extensions that Longhorn needs: iscsi-tools and util-linux-tools.
        schematicID: 613e1592b2da41ae5e265e8789429f22e121aab91cb4deb6bc3c0b6262961245
  registries:
    - host: docker.io
      endpoints:
        - url: https://mirror.lab.example.com/v2/docker.io
          overridePath: true
      skipFallback: true
    - host: mirror.lab.example.com
      username: puller
      authSecretRef:
        name: mirror-credentials
      tls:
        caSecretRef:
          name: mirror-ca
  network:
    cni:
      type: None
    kubeProxy: Disabled
  certSANs:
    - api.demo.lab.example.com
---
# The registry password. It is copied only into the machine configs.
apiVersion: v1
kind: Secret
metadata:
  name: mirror-credentials
  namespace: default
stringData:
  password: correct-horse-battery-staple
---
apiVersion: v1
kind: Secret
metadata:
  name: mirror-ca
  namespace: default
stringData:
  ca.crt: |
    -----BEGIN CERTIFICATE-----
    MIIBfDCCASGgAwIBAgIUFVvN5FCQi8RTaxfono25iplFzaQwCgYIKoZIzj0EAwIw
    EzERMA8GA1UEAwwIbGFiIHJvb3QwHhcNMjYxMTI5MjIxNDQ0WhcNMzYxMTI2MjIx
    NDQ0WjATMREwDwYDVQQDDAhsYWIgcm9vdDBZMBMGByqGSM49AgEGCCqGSM49AwEH
    A0IABGdUPA9j0ztC4tDxvCboLKeEUV0Cfp1A8hIc2c66UTZi2Ewj/KGqXPbdLRjc
    UQcbgOYjMs+Xoeh0jeKIJ8SXFsijUzBRMB0GA1UdDgQWBBR5ZihV9DaoPXhdxmJ8
    CVc1ievmBjAfBgNVHSMEGDAWgBR5ZihV9DaoPXhdxmJ8CVc1ievmBjAPBgNVHRMB
    Af8EBTADAQH/MAoGCCqGSM49BAMCA0kAMEYCIQDFcqgeuFMDuAlnM6zjZKuBPfCH
    WacGcBAyX47J5bhKgwIhAPvrynbm1EDPZxak0xmvpV0Lf+UqKdbleYSK9Z8STEj5
    -----END CERTIFICATE-----
