# An effect that Kubernetes does not know.
# contract: v1.14
# machine-type: worker
# want: taints
# want: NoScheduling
apiVersion: v1alpha1
kind: KubeNodeConfig
taints:
  example.com/gpu: "true:NoScheduling"
