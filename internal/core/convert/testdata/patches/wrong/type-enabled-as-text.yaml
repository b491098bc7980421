# A word of another program where true or false is wanted.
# contract: v1.14
# machine-type: controlplane
# want: /enabled
# want: true or false
apiVersion: v1alpha1
kind: KubeProxyConfig
enabled: disabled
