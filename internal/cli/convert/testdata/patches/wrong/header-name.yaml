# A header with its colon.
# contract: v1.14
# machine-type: controlplane
# want: is no name of an HTTP header
apiVersion: v1alpha1
kind: KubeExternalManifestConfig
name: cni
url: https://example.com/cni.yaml
headers:
  "X-Mirror:": eu
