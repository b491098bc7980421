# The namespace manifest itself, where a Talos document belongs.
# contract: v1.14
# machine-type: controlplane
# want: Kubernetes manifest
apiVersion: v1
kind: Namespace
metadata:
  name: longhorn-system
  labels:
    pod-security.kubernetes.io/enforce: privileged
