# The kubelet knows no such signal and would not start.
# contract: v1.14
# machine-type: worker
# want: evictionHard
# want: memory.available
apiVersion: v1alpha1
kind: KubeletConfig
config:
  evictionHard:
    memory.free: 500Mi
