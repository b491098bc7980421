# A webhook's kubeconfig in place of the policy.
# contract: v1.14
# machine-type: controlplane
# want: configuration
# want: Policy
apiVersion: v1alpha1
kind: KubeAuditPolicyConfig
configuration:
  apiVersion: v1
  kind: Config
  clusters: []
