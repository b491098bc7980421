# Labels take no spaces.
# contract: v1.14
# machine-type: worker
# want: labels
# want: rack 12
apiVersion: v1alpha1
kind: KubeNodeConfig
labels:
  example.com/location: rack 12
