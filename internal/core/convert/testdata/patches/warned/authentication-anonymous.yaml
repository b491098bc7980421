# Anonymous requests on every path.
# contract: v1.14
# machine-type: controlplane
# want: KubeAuthenticationConfig
# want: /configuration/anonymous
# want: conditions: [{path: /livez}]
apiVersion: v1alpha1
kind: KubeAuthenticationConfig
configuration:
  anonymous:
    enabled: true
    conditions: []
