# YAML where containerd reads TOML.
# contract: v1.14
# want: CRICustomizationConfig
# want: is not valid TOML (line 1, column 8)
apiVersion: v1alpha1
kind: CRICustomizationConfig
name: metrics
content: |
  metrics:
    address: 0.0.0.0:11234
