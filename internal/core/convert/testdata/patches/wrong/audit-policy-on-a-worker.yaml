# Nor do they write an audit log.
# contract: v1.14
# machine-type: worker
# want: KubeAuditPolicyConfig
# want: control-plane
apiVersion: v1alpha1
kind: KubeAuditPolicyConfig
configuration:
  apiVersion: audit.k8s.io/v1
  kind: Policy
  rules:
    - level: Metadata
