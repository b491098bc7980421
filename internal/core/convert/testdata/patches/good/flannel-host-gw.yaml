# Flat network: flannel routes without a tunnel, with network policies.
# contract: v1.14
# machine-type: controlplane
apiVersion: v1alpha1
kind: KubeFlannelCNIConfig
backendType: host-gw
kubeNetworkPoliciesEnabled: true
extraArgs:
  - --iface-can-reach=10.12.0.1
resources:
  requests:
    cpu: 50m
    memory: 64Mi
  limits:
    memory: 128Mi
