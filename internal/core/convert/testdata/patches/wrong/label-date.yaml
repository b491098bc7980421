# YAML reads a date.
# contract: v1.14
# machine-type: worker
# want: /labels/rack-since: want a string, found a date: write it in quotation marks
apiVersion: v1alpha1
kind: KubeNodeConfig
labels:
  rack-since: 2024-01-01
