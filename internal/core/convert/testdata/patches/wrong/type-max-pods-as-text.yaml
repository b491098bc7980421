# The kubelet wants a number here and would not start.
# contract: v1.14
# machine-type: worker
# want: /config/maxPods
# want: number
apiVersion: v1alpha1
kind: KubeletConfig
config:
  maxPods: "250"
