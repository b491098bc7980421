# A level that the audit log does not have; the API server would not start.
# contract: v1.14
# machine-type: controlplane
# want: level
# want: RequestResponse
apiVersion: v1alpha1
kind: KubeAuditPolicyConfig
configuration:
  apiVersion: audit.k8s.io/v1
  kind: Policy
  rules:
    - level: Full
