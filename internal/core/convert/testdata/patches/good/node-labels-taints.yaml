# Dedicated node pool: labels for placement, a taint, the address that the node shows.
# contract: v1.14
# machine-type: worker
apiVersion: v1alpha1
kind: KubeNodeConfig
nodeIP:
  validSubnets:
    - 10.12.0.0/16
labels:
  topology.kubernetes.io/zone: rack-12
  topology.kubernetes.io/region: fra1
  node.kubernetes.io/instance-type: r7525
  corp.example.com/pool: databases
annotations:
  corp.example.com/owner: platform-team
taints:
  corp.example.com/dedicated: databases:NoSchedule
