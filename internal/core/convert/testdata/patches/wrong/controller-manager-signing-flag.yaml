# Signs the kubelets' certificates with another authority.
# contract: v1.14
# machine-type: controlplane
# want: KubeControllerManagerConfig: /extraArgs/cluster-signing-kubelet-serving-cert-file: cannot be combined with cluster-signing-cert-file
apiVersion: v1alpha1
kind: KubeControllerManagerConfig
extraArgs:
  cluster-signing-kubelet-serving-cert-file: /var/ca.crt
