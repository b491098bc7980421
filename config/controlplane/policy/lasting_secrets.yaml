# etcd snapshots and retained hosts outlive a namespace, and are useless without their cluster's credentials. While a namespace is deleted,
# Kubernetes' own controllers therefore may neither delete those Secrets, nor remove the owners that mark them. Anyone else may.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: lasting-secrets
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [""]
      apiVersions: [v1]
      operations: [DELETE, UPDATE]
      resources: [secrets]
  matchConditions:
  - name: by-kubernetes
    expression: >-
      request.userInfo.username in ['system:kube-controller-manager',
      'system:serviceaccount:kube-system:namespace-controller', 'system:serviceaccount:kube-system:generic-garbage-collector']
  - name: outlives-its-cluster
    expression: >-
      oldObject.metadata.name.matches('-talos(config)?$') && (
      has(oldObject.metadata.annotations) && 'bootstrap.ichor.maesh.dev/kept-for' in oldObject.metadata.annotations ||
      has(oldObject.metadata.ownerReferences) && oldObject.metadata.ownerReferences.exists(owner, owner.kind == 'TalosHost'))
  validations:
  - expression: >-
      !has(namespaceObject.metadata.deletionTimestamp) || request.operation == 'UPDATE' && (
      has(object.metadata.annotations) && 'bootstrap.ichor.maesh.dev/kept-for' in object.metadata.annotations ||
      has(object.metadata.ownerReferences) && object.metadata.ownerReferences.exists(owner, owner.kind == 'TalosHost'))
    message: >-
      etcd snapshots or retained hosts need the Secrets CLUSTER-talos and CLUSTER-talosconfig, so they are not deleted with their namespace.
      Save them, and delete them yourself
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: lasting-secrets
spec:
  policyName: lasting-secrets
  validationActions:
  - Deny
