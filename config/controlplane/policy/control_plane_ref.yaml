# A Cluster that refers to another control plane gets new Machines and a new etcd, while the old ones still run. migrate switches
# the reference while the Cluster is paused.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: control-plane-ref
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [cluster.x-k8s.io]
      apiVersions: [v1beta2]
      operations: [UPDATE]
      resources: [clusters]
  matchConditions:
  - name: has-a-control-plane
    expression: has(oldObject.spec) && has(oldObject.spec.controlPlaneRef)
  - name: involves-ichor
    expression: >-
      [oldObject, object].exists(each, has(each.spec) && has(each.spec.controlPlaneRef) &&
      has(each.spec.controlPlaneRef.apiGroup) && each.spec.controlPlaneRef.apiGroup == 'controlplane.ichor.maesh.dev')
  validations:
  - expression: >-
      (has(oldObject.spec.paused) && oldObject.spec.paused) ||
      (has(object.spec) && has(object.spec.controlPlaneRef) && object.spec.controlPlaneRef == oldObject.spec.controlPlaneRef)
    message: >-
      spec.controlPlaneRef of a running Cluster cannot change, because that would replace its control plane. Keep the reference.
      To switch a cluster to Ichor, run 'clusterctl ichor migrate'
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: control-plane-ref
spec:
  policyName: control-plane-ref
  validationActions:
  - Deny
