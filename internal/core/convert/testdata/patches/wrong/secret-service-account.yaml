# The key that signs the tokens of service accounts, as a document.
# contract: v1.14
# machine-type: controlplane
# want: KubeServiceAccountConfig
# want: secrets bundle
apiVersion: v1alpha1
kind: KubeServiceAccountConfig
issuer:
  privateKey: |
    -----BEGIN PRIVATE KEY-----
    MIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBG0wawIBAQQgN1i2rTP+zVtgWJf4
    yifIN8s4PIxTNM+h+kcLWTwAK4ChRANCAAS8+oNWgPThySE+wEiFNijTTLfyx0U/
    DYmixufclWNTnFsgghserfYCdC7gUsC6urY7UySBxMG8c3ipxhT0YTMZ
    -----END PRIVATE KEY-----
  issuerURL: https://api.corp.example.com:6443
