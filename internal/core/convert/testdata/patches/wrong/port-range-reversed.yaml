# From high to low.
# contract: v1.14
# machine-type: worker
# want: ports
# want: 32767-30000
apiVersion: v1alpha1
kind: NetworkRuleConfig
name: node-ports
portSelector:
  ports: [32767-30000]
  protocol: tcp
ingress:
  - subnet: 10.0.0.0/8
