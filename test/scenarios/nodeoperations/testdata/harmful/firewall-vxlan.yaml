apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata: {name: firewall-vxlan}
spec:
  clusterName: c
  layer: Cluster
  documents:
    - kind: NetworkDefaultActionConfig
      networkDefaultActionConfig: {ingress: block}
    - kind: NetworkRuleConfig
      networkRuleConfig:
        name: cluster
        portSelector: {ports: [2379-2380, 6443, 10250, 50000-50001], protocol: tcp}
        ingress: [{subnet: 0.0.0.0/0}]
