# Allows labeling referenced Secrets and ConfigMaps, so that `clusterctl move` includes them. To opt out, delete the binding and label
# the objects listed in the Movable condition yourself. The manager still needs this permission on Secrets to manage its own.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: move-label-role
rules:
- apiGroups:
  - ""
  resources:
  - configmaps
  verbs:
  - patch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: move-label-rolebinding
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: move-label-role
subjects:
- kind: ServiceAccount
  name: manager
  namespace: system
