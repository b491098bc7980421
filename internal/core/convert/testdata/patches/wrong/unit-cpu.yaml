# A CPU quantity that Kubernetes cannot read.
# contract: v1.14
# machine-type: controlplane
# want: /resources/requests/cpu
# want: 100m
apiVersion: v1alpha1
kind: KubeAPIServerConfig
resources:
  requests:
    cpu: 2 cores
