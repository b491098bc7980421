# Ingress firewall of a control plane on rented servers: everything closed but what the cluster needs.
# contract: v1.14
# machine-type: controlplane
apiVersion: v1alpha1
kind: NetworkDefaultActionConfig
ingress: block
---
apiVersion: v1alpha1
kind: NetworkRuleConfig
name: kubernetes-api
portSelector:
  ports: [6443]
  protocol: tcp
ingress:
  - subnet: 0.0.0.0/0
  - subnet: ::/0
---
apiVersion: v1alpha1
kind: NetworkRuleConfig
name: talos-api
portSelector:
  ports: [50000, 50001]
  protocol: tcp
ingress:
  - subnet: 10.12.0.0/24
  - subnet: 198.51.100.0/24
    except: 198.51.100.200/32
---
apiVersion: v1alpha1
kind: NetworkRuleConfig
name: etcd
portSelector:
  ports: [2379-2380]
  protocol: tcp
ingress:
  - subnet: 10.12.0.11/32
  - subnet: 10.12.0.12/32
  - subnet: 10.12.0.13/32
---
apiVersion: v1alpha1
kind: NetworkRuleConfig
name: kubelet-and-cni
portSelector:
  ports: [10250]
  protocol: tcp
ingress:
  - subnet: 10.12.0.0/24
---
apiVersion: v1alpha1
kind: NetworkRuleConfig
name: vxlan
portSelector:
  ports: [4789]
  protocol: udp
ingress:
  - subnet: 10.12.0.0/24
