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
  - controlplane.ichor.maesh.dev
  resources:
  - taloscontrolplanes
  - taloscontrolplanetemplates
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
  - controlplane.ichor.maesh.dev
  resources:
  - taloscontrolplanes/finalizers
  - taloscontrolplanetemplates/finalizers
  verbs:
  - update
