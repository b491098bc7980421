# Google and Azure registries before 1.14.
# contract: v1.13
# machine-type: worker
machine:
  kubelet:
    credentialProviderConfig:
      apiVersion: kubelet.config.k8s.io/v1
      kind: CredentialProviderConfig
      providers:
        - name: gcr-credential-provider
          apiVersion: credentialprovider.kubelet.k8s.io/v1
          matchImages: [gcr.io, "*.gcr.io", "*.pkg.dev"]
          defaultCacheDuration: 1m
        - name: acr-credential-provider
          apiVersion: credentialprovider.kubelet.k8s.io/v1
          matchImages: ["*.azurecr.io"]
          defaultCacheDuration: 10m
          args:
            - /var/lib/acr/azure.json
          env:
            - name: AZURE_CLOUD
              value: AzurePublicCloud
