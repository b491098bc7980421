# Talos fetches by http and https.
# contract: v1.14
# machine-type: controlplane
# want: KubeExternalManifestConfig
# want: http or https
apiVersion: v1alpha1
kind: KubeExternalManifestConfig
name: base
url: oci://registry.corp.example.com/manifests/base:v1
