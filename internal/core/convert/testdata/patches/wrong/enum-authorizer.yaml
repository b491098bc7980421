# An authorizer type that is not there.
# contract: v1.14
# machine-type: controlplane
# want: type
# want: Webhook
apiVersion: v1alpha1
kind: KubeAuthorizerConfig
name: opa
type: OPA
