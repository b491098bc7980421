# Networks of pods by a flag, from a tutorial for kubeadm.
# contract: v1.13
# machine-type: controlplane
# want: /cluster/controllerManager/extraArgs/cluster-cidr
# want: comes from spec.clusterNetwork.pods of the Cluster
cluster:
  controllerManager:
    extraArgs:
      cluster-cidr: 10.42.0.0/16
