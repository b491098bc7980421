# Nodes at home and in the cloud as one cluster: KubeSpan with its port forwarded at home.
# contract: v1.12
# machine-type: worker
machine:
  network:
    kubespan:
      enabled: true
      mtu: 1420
      allowDownPeerBypass: true
      filters:
        endpoints:
          - 0.0.0.0/0
          - "!192.168.0.0/16"
          - ::/0
---
apiVersion: v1alpha1
kind: KubeSpanEndpointsConfig
extraAnnouncedEndpoints:
  - 198.51.100.7:51820
