# A service with nothing to set.
# contract: v1.14
# machine-type: worker
# want: ExtensionServiceConfig
# want: tailscale
apiVersion: v1alpha1
kind: ExtensionServiceConfig
name: tailscale
