# The roles of docs/how-to/roles.md. They are not aggregated to view, edit and admin, because an editor or an admin is root on the nodes.
apiVersion: v1
kind: List
items:
# What lies outside a team's namespace, and so needs a ClusterRoleBinding.
- apiVersion: rbac.authorization.k8s.io/v1
  kind: ClusterRole
  metadata:
    name: installation-reader
  rules:
  - &crds
    apiGroups: [apiextensions.k8s.io]
    resources: [customresourcedefinitions]
    verbs: [get]
  - &extensions
    apiGroups: [runtime.cluster.x-k8s.io]
    resources: [extensionconfigs]
    verbs: [list]
  - &lease
    apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [ichor-controlplane-manager-leader-election]
    verbs: [get]
- apiVersion: rbac.authorization.k8s.io/v1
  kind: ClusterRole
  metadata:
    name: viewer
  rules:
  - &controlplane
    apiGroups: [controlplane.ichor.maesh.dev]
    resources: [talosconsents, taloscontrolplanes, taloscontrolplanetemplates, taloshistories, talosnodes]
    verbs: [get, list, watch]
  - &bootstrap
    apiGroups: [bootstrap.ichor.maesh.dev]
    resources: [talosclusterconfigs, talosconfigpatches, talosconfigs, talosconfigtemplates, talosstorages]
    verbs: [get, list, watch]
  - &infrastructure
    apiGroups: [infrastructure.ichor.maesh.dev]
    resources: [taloshostclusters, taloshostclustertemplates, taloshostmachines, taloshostmachinetemplates, taloshosts]
    verbs: [get, list, watch]
  - &clusterapi
    apiGroups: [cluster.x-k8s.io]
    resources: [clusterclasses, clusters, machinedeployments, machinehealthchecks, machinepools, machines, machinesets]
    verbs: [get, list, watch]
  - &events
    apiGroups: ["", events.k8s.io]
    resources: [events]
    verbs: [get, list, watch]
  - &namespace
    apiGroups: [""]
    resources: [namespaces]
    verbs: [get]
  - *crds
  - *extensions
  - *lease
- apiVersion: rbac.authorization.k8s.io/v1
  kind: ClusterRole
  metadata:
    name: operator
  rules:
  - *controlplane
  - *bootstrap
  - *infrastructure
  - *clusterapi
  - *events
  - *namespace
  - *crds
  - *extensions
  - *lease
  - &requests
    apiGroups: [controlplane.ichor.maesh.dev]
    resources: [talosnodes]
    verbs: [patch, update]
- apiVersion: rbac.authorization.k8s.io/v1
  kind: ClusterRole
  metadata:
    name: admin
  rules:
  - *controlplane
  - *bootstrap
  - *infrastructure
  - *clusterapi
  - *events
  - *namespace
  - *crds
  - *extensions
  - *lease
  - *requests
  - apiGroups: [controlplane.ichor.maesh.dev]
    resources: [talosconsents, taloscontrolplanes, taloscontrolplanetemplates, talosnodes]
    verbs: [create, delete, patch, update]
  - apiGroups: [bootstrap.ichor.maesh.dev]
    resources: [talosclusterconfigs, talosconfigpatches, talosconfigs, talosconfigtemplates, talosstorages]
    verbs: [create, delete, patch, update]
  - apiGroups: [infrastructure.ichor.maesh.dev]
    resources: [taloshostclusters, taloshostclustertemplates, taloshostmachines, taloshostmachinetemplates, taloshosts]
    verbs: [create, delete, patch, update]
  - apiGroups: [cluster.x-k8s.io]
    resources: [clusters, machinedeployments, machinehealthchecks, machinepools, machines]
    verbs: [create, delete, patch, update]
  # etcd restore patches the status of Machines and the cluster's Secrets.
  - apiGroups: [cluster.x-k8s.io]
    resources: [machines/status]
    verbs: [patch]
  - apiGroups: [""]
    resources: [configmaps, secrets]
    verbs: [get, list, patch]
- apiVersion: rbac.authorization.k8s.io/v1
  kind: ClusterRole
  metadata:
    name: editor
  rules:
  - apiGroups: [controlplane.ichor.maesh.dev]
    resources: [talosconsents, taloscontrolplanes, taloscontrolplanetemplates, taloshistories, talosnodes]
    verbs: [create, delete, get, list, patch, update, watch]
