# The cluster's endpoint comes from the Cluster object.
# contract: v1.13
# machine-type: worker
# want: /cluster/controlPlane/endpoint
# want: left out of the patch
cluster:
  controlPlane:
    endpoint: https://10.0.0.10:6443
