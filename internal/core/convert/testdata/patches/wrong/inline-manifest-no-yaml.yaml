# The manifest itself is broken.
# contract: v1.14
# machine-type: controlplane
# want: /manifest
# want: is not valid YAML
apiVersion: v1alpha1
kind: KubeInlineManifestConfig
name: namespaces
manifest: |
  apiVersion: v1
  kind: Namespace
   metadata:
  name: a
