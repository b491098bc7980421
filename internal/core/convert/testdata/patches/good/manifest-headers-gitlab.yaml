# A manifest from a private project: its token goes into the Secret.
# contract: v1.14
# machine-type: controlplane
apiVersion: v1alpha1
kind: KubeExternalManifestConfig
name: platform
url: https://gitlab.corp.example.com/api/v4/projects/7/repository/files/platform.yaml/raw
headers:
  PRIVATE-TOKEN: hunter2
  X-Site: lab
