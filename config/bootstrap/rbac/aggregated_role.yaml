# Lets Cluster API's core manager clone templates, and own and watch the clones. Its role covers only Cluster API's own groups, and
# aggregates other roles by this label.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: capi-aggregated-role
  labels:
    cluster.x-k8s.io/aggregate-to-manager: "true"
rules:
- apiGroups:
  - bootstrap.ichor.maesh.dev
  resources:
  - talosconfigs
  - talosconfigtemplates
  verbs:
  - create
  - delete
  - get
  - list
  - patch
  - update
  - watch
# With OwnerReferencesPermissionEnforcement, setting blockOwnerDeletion requires permission to update the owner's finalizers.
- apiGroups:
  - bootstrap.ichor.maesh.dev
  resources:
  - talosconfigs/finalizers
  - talosconfigtemplates/finalizers
  verbs:
  - update
