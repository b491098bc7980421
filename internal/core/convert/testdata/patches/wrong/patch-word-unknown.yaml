# replace is no word of Talos' patches.
# contract: v1.14
# machine-type: controlplane
# want: $patch
# want: delete
apiVersion: v1alpha1
kind: KubeNodeConfig
labels:
  $patch: replace
  example.com/pool: a
