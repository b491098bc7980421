# Few nodes with many pods: a larger pod network for each.
# contract: v1.14
# machine-type: controlplane
apiVersion: v1alpha1
kind: KubeNetworkConfig
nodeCIDRMaskSizeIPv4: 22
