# The key of the cluster's Secrets in etcd.
# contract: v1.12
# machine-type: controlplane
# want: /cluster/secretboxEncryptionSecret
# want: secrets bundle
cluster:
  secretboxEncryptionSecret: z01mye6j16bspJYtTB/5SFX8j7Ph4JXxM2Xuu4vsBPM=
