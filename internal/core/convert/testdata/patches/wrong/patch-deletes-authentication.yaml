# Without it the API server does not start.
# contract: v1.14
# machine-type: controlplane
# want: KubeAuthenticationConfig
# want: change it instead of removing it
apiVersion: v1alpha1
kind: KubeAuthenticationConfig
$patch: delete
