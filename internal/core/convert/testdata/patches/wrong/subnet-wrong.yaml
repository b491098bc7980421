# A subnet as address and mask.
# contract: v1.14
# machine-type: worker
# want: subnet
# want: 10.0.0.0/255.0.0.0
apiVersion: v1alpha1
kind: NetworkRuleConfig
name: ssh
portSelector:
  ports: [22]
  protocol: tcp
ingress:
  - subnet: 10.0.0.0/255.0.0.0
