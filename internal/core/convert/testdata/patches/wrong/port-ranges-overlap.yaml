# The same ports twice.
# contract: v1.14
# machine-type: worker
# want: ports
# want: overlap
apiVersion: v1alpha1
kind: NetworkRuleConfig
name: apps
portSelector:
  ports:
    - 8000-9000
    - 8443
  protocol: tcp
ingress:
  - subnet: 10.0.0.0/8
