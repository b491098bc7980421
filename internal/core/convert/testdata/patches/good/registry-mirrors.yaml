# Pull-through caches for the public registries.
# contract: v1.14
# machine-type: worker
apiVersion: v1alpha1
kind: RegistryMirrorConfig
name: docker.io
endpoints:
  - url: https://harbor.corp.example.com/v2/docker-hub
    overridePath: true
  - url: https://mirror.gcr.io
---
apiVersion: v1alpha1
kind: RegistryMirrorConfig
name: ghcr.io
endpoints:
  - url: https://harbor.corp.example.com/v2/ghcr
    overridePath: true
---
apiVersion: v1alpha1
kind: RegistryMirrorConfig
name: registry.k8s.io
endpoints:
  - url: https://harbor.corp.example.com/v2/k8s
    overridePath: true
---
apiVersion: v1alpha1
kind: RegistryMirrorConfig
name: quay.io
endpoints:
  - url: http://10.12.0.5:5001
