# Written by a program: one document, as JSON.
# contract: v1.14
# machine-type: worker
{
  "apiVersion": "v1alpha1",
  "kind": "NetworkRuleConfig",
  "name": "node-exporter",
  "portSelector": {"ports": [9100, "9200-9210"], "protocol": "tcp"},
  "ingress": [{"subnet": "10.12.0.0/16"}]
}
