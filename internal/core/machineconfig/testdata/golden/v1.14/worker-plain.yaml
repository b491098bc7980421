version: v1alpha1
debug: false
persist: true
machine:
    type: worker
    token: 5py8o6.s9sb0wjxkcsovtij
    ca:
        crt: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0tCk1JSUJQekNCOHFBREFnRUNBaEVBbFVsUmY1UytsODFJNWgwbXlIWUlIREFGQmdNclpYQXdFREVPTUF3R0ExVUUKQ2hNRmRHRnNiM013SGhjTk1qWXhNVEF4TURBd01EQXdXaGNOTXpZeE1ESTVNREF3TURBd1dqQVFNUTR3REFZRApWUVFLRXdWMFlXeHZjekFxTUFVR0F5dGxjQU1oQU5xZ2dYdThrWUxaaTM3R3pHejJzVWgraUxpNTZtMzNVR1U3CjNSNEFiYm5zbzJFd1h6QU9CZ05WSFE4QkFmOEVCQU1DQW9Rd0hRWURWUjBsQkJZd0ZBWUlLd1lCQlFVSEF3RUcKQ0NzR0FRVUZCd01DTUE4R0ExVWRFd0VCL3dRRk1BTUJBZjh3SFFZRFZSME9CQllFRkw5TXlrUGZ6UUo2TU05Ywp0Z2d4d3pNRXZkeGJNQVVHQXl0bGNBTkJBTVMvQWFzd0dkamMzV0lmQ0UzTExpY1JZRkg3NXAvQ3RtelJKNDRiClAzTSsxWjJCUVAxMloydDZHdW9BTFRzMGdHVC9RQmVSOHpaMWppWTUvLzV2b3cwPQotLS0tLUVORCBDRVJUSUZJQ0FURS0tLS0tCg==
        key: ""
    certSANs: []
    features:
        diskQuotaSupport: true
cluster:
    token: 5wrh9g.udbsblza7ixg8xae
---
apiVersion: v1alpha1
kind: DiscoveryServiceConfig
name: default
endpoint: https://discovery.talos.dev/
---
apiVersion: v1alpha1
kind: DiscoveryIdentityConfig
clusterID: Y4Njfg8q2YDv2K1nQUpgeNtafrU/F8A81WLJ03mFZOk=
clusterSecret: gzLKv/h72GFJieOOpN1yN21ZlLtlbfIz1pCdEt33VhE=
---
apiVersion: v1alpha1
kind: ResolverConfig
hostDNS:
    enabled: true
    forwardKubeDNSToHost: true
---
apiVersion: v1alpha1
kind: VolumeConfig
name: EPHEMERAL
mount:
    secure: true
---
apiVersion: v1alpha1
kind: FilesystemTrimConfig
interval: 168h0m0s
---
apiVersion: v1alpha1
kind: SecurityProfileConfig
workloadIsolation: true
---
apiVersion: v1alpha1
kind: HostnameConfig
auto: 'off'
hostname: w1
---
apiVersion: v1alpha1
kind: KubeClusterConfig
clusterName: c1
endpoint: https://api.example.com:6443
---
apiVersion: v1alpha1
kind: KubeNodeConfig
nodeIP: {}
labels:
    node.cluster.x-k8s.io/pool: storage
---
apiVersion: v1alpha1
kind: KubeletConfig
image: ghcr.io/siderolabs/kubelet:v1.34.2
config: {}
defaultRuntimeSeccompProfileEnabled: true
---
apiVersion: v1alpha1
kind: KubeNetworkConfig
dnsDomain: cluster.local
podSubnets:
    - 10.244.0.0/16
serviceSubnets:
    - 10.96.0.0/12
---
apiVersion: v1alpha1
kind: KubeAPIServerCAConfig
acceptedCAs:
    - |
      -----BEGIN CERTIFICATE-----
      MIIBiDCCAS+gAwIBAgIQISVufKFQ8aHqbvoJZz5fazAKBggqhkjOPQQDAjAVMRMw
      EQYDVQQKEwprdWJlcm5ldGVzMB4XDTI2MTEwMTAwMDAwMFoXDTM2MTAyOTAwMDAw
      MFowFTETMBEGA1UEChMKa3ViZXJuZXRlczBZMBMGByqGSM49AgEGCCqGSM49AwEH
      A0IABNOgpYEDfTTdJWfWYxIocdBD+EQI4HRvhfBwHvPrLNbYTCpx5iE70NDjOmAD
      k09obDjYIV5JL8OnOoGlTpDFAkCjYTBfMA4GA1UdDwEB/wQEAwIChDAdBgNVHSUE
      FjAUBggrBgEFBQcDAQYIKwYBBQUHAwIwDwYDVR0TAQH/BAUwAwEB/zAdBgNVHQ4E
      FgQUkcofVB7gSo/nM2hN2arrqL4QmLAwCgYIKoZIzj0EAwIDRwAwRAIgVDUTWrC7
      dT8ab5/44Lv+RS2wj6DRsWvS96k6A93C+9sCIGymbnBztdd/a7ZMdfct70MOyM3K
      K8SdECR+Je9knvKR
      -----END CERTIFICATE-----
---
apiVersion: v1alpha1
kind: KubePrismConfig
port: 7445
---
apiVersion: v1alpha1
kind: UnattendedInstallConfig
installer:
    image: registry.example.com/installer:v1
provisioning:
    diskSelector:
        match: disk.dev_path == "/dev/sda"
    wipe: false
