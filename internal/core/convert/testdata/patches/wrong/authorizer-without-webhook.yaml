# A webhook that is not said.
# contract: v1.14
# machine-type: controlplane
# want: KubeAuthorizerConfig/policy
# want: webhook configuration is required
apiVersion: v1alpha1
kind: KubeAuthorizerConfig
name: policy
type: Webhook
