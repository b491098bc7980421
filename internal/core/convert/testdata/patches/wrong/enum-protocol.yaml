# A rule has one protocol.
# contract: v1.14
# machine-type: worker
# want: protocol
# want: tcp
apiVersion: v1alpha1
kind: NetworkRuleConfig
name: dns
portSelector:
  ports: [53]
  protocol: tcp/udp
ingress:
  - subnet: 10.0.0.0/8
