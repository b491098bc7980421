# Three-node homelab: control planes run workloads and take load-balancer traffic.
# contract: v1.14
# machine-type: controlplane
apiVersion: v1alpha1
kind: KubeNodeConfig
labels:
  node.kubernetes.io/exclude-from-external-load-balancers:
    $patch: delete
taints:
  node-role.kubernetes.io/control-plane:
    $patch: delete
