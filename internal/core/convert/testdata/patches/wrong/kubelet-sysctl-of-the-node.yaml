# A parameter that pods share with their node.
# contract: v1.14
# machine-type: worker
# want: /config/allowedUnsafeSysctls/0
# want: use net.*
apiVersion: v1alpha1
kind: KubeletConfig
config:
  allowedUnsafeSysctls:
    - vm.max_map_count
