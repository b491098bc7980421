# Worker behind a load balancer: node ports only from its network.
# contract: v1.12
# machine-type: worker
apiVersion: v1alpha1
kind: NetworkDefaultActionConfig
ingress: block
---
apiVersion: v1alpha1
kind: NetworkRuleConfig
name: node-ports
portSelector:
  ports:
    - 30000-32767
  protocol: tcp
ingress:
  - subnet: 10.40.0.0/28
---
apiVersion: v1alpha1
kind: NetworkRuleConfig
name: from-the-cluster
portSelector:
  ports:
    - 10250
    - 50000
    - 9100
  protocol: tcp
ingress:
  - subnet: 10.12.0.0/16
---
apiVersion: v1alpha1
kind: NetworkRuleConfig
name: ping
portSelector:
  ports: [0-65535]
  protocol: icmp
ingress:
  - subnet: 0.0.0.0/0
---
apiVersion: v1alpha1
kind: NetworkRuleConfig
name: flannel
portSelector:
  ports: [4789]
  protocol: udp
ingress:
  - subnet: 10.12.0.0/16
