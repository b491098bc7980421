# Closed site: no discovery service outside.
# contract: v1.14
# machine-type: worker
apiVersion: v1alpha1
kind: DiscoveryServiceConfig
name: default
$patch: delete
