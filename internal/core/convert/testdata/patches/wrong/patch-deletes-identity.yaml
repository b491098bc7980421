# The cluster's identity is not a patch's to remove.
# contract: v1.14
# machine-type: worker
# want: DiscoveryIdentityConfig
apiVersion: v1alpha1
kind: DiscoveryIdentityConfig
$patch: delete
