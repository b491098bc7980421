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
  - infrastructure.ichor.maesh.dev
  resources:
  - taloshostclusters
  - taloshostclustertemplates
  - taloshostmachines
  - taloshostmachinetemplates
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
  - infrastructure.ichor.maesh.dev
  resources:
  - taloshostmachines/finalizers
  - taloshostmachinetemplates/finalizers
  verbs:
  - update
---
# Lets Ichor's control-plane manager create machines from templates, and read the release policy of a host.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: controlplane-aggregated-role
  labels:
    controlplane.ichor.maesh.dev/aggregate-to-manager: "true"
rules:
- apiGroups: [infrastructure.ichor.maesh.dev]
  resources: [taloshostmachines]
  verbs: [create, delete, list, patch, watch]
- apiGroups: [infrastructure.ichor.maesh.dev]
  resources: [taloshostmachinetemplates]
  verbs: [get, list, patch, watch]
- apiGroups: [infrastructure.ichor.maesh.dev]
  resources: [taloshosts]
  verbs: [get]
