# A header with its colon.
# contract: v1.14
# machine-type: controlplane
# want: is not a valid HTTP header name
apiVersion: v1alpha1
kind: KubeExternalManifestConfig
name: cni
url: https://example.com/cni.yaml
headers:
  "X-Mirror:": eu
