# How Secrets are encrypted in etcd.
# contract: v1.14
# machine-type: controlplane
# want: KubeEtcdEncryptionConfig
# want: secrets bundle
apiVersion: v1alpha1
kind: KubeEtcdEncryptionConfig
config:
  resources:
    - resources: [secrets]
      providers:
        - secretbox:
            keys:
              - name: key2
                secret: 1KAVsiPf7Uuiy8tvoX1SxBEsroa0JY6jBjWflZKpuvY=
