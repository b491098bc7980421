# The rule's name is its priority.
# contract: v1.13
# machine-type: worker
# want: RoutingRuleConfig
# want: priority
apiVersion: v1alpha1
kind: RoutingRuleConfig
name: to-storage
dst: 10.30.0.0/16
table: "200"
