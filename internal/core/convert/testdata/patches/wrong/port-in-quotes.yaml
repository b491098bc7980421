# Talos takes a single port as a number only.
# contract: v1.14
# machine-type: worker
# want: /portSelector/ports/0
# want: without quotes
apiVersion: v1alpha1
kind: NetworkRuleConfig
name: https
portSelector:
  ports: ["443"]
  protocol: tcp
ingress:
  - subnet: 10.0.0.0/8
