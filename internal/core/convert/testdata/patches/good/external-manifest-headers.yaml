# Manifests from a private Gitea, which wants a token.
# contract: v1.14
# machine-type: controlplane
apiVersion: v1alpha1
kind: KubeExternalManifestConfig
name: platform-base
url: https://git.corp.example.com/api/v1/repos/platform/base/raw/base.yaml
headers:
  Accept: application/yaml
  Authorization: token hunter2f0a9be74d0f8a2c6b7d9e1f2a3b4c5d
