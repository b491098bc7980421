# Environment is a list of NAME=value.
# contract: v1.14
# machine-type: worker
# want: environment
# want: list
apiVersion: v1alpha1
kind: ExtensionServiceConfig
name: tailscale
environment:
  TS_ROUTES: 10.0.0.0/8
