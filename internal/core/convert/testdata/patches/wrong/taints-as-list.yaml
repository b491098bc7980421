# Taints as a list, as the kubelet and kubectl have them.
# contract: v1.14
# machine-type: worker
# want: /taints
# want: such as taints: {example.com/dedicated: storage:NoSchedule}
apiVersion: v1alpha1
kind: KubeNodeConfig
taints:
  - key: example.com/dedicated
    value: storage
    effect: NoSchedule
