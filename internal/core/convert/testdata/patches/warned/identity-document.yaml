# So does its name.
# contract: v1.14
# machine-type: controlplane
# want: KubeClusterConfig
# want: left out of the patch
apiVersion: v1alpha1
kind: KubeClusterConfig
clusterName: prod
endpoint: https://10.0.0.10:6443
