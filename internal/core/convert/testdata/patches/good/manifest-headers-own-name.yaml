# Manifests from a server that has a header of its own for its token.
# contract: v1.14
# machine-type: controlplane
apiVersion: v1alpha1
kind: KubeExternalManifestConfig
name: policies
url: https://files.corp.example.com/policies.yaml
headers:
  X-Files-Token: hunter2
