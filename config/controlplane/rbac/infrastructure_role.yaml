# Aggregates permissions on infrastructure machines from the roles with this label. They use no wildcards, which would also grant
# access to a provider's clusters and credentials.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: infrastructure-role
aggregationRule:
  clusterRoleSelectors:
  - matchLabels:
      controlplane.ichor.maesh.dev/aggregate-to-manager: "true"
