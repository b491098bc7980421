# The manager deletes stale bootstrap data, so that it is rendered again. It also makes TalosHosts owners of their cluster's credentials, and
# deletes those with their last owner. RBAC cannot select Secrets by their owner, so the role allows deleting and patching any Secret, and
# this policy limits that. The manager can change no content, and add or remove no other owner.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: secret-deletion
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups:
      - ""
      apiVersions:
      - v1
      operations:
      - DELETE
      - UPDATE
      resources:
      - secrets
  matchConditions:
  # Any namespace matches, because clusterctl's --target-namespace moves the ServiceAccount and does not rewrite this expression.
  - name: infrastructure-manager
    expression: request.userInfo.username.matches('^system:serviceaccount:[^:]+:ichor-infrastructure-manager$')
  validations:
  - expression: >-
      request.operation != 'DELETE' || has(oldObject.metadata.ownerReferences) && (
      oldObject.metadata.name.matches('-talos(config)?$') && oldObject.metadata.ownerReferences.all(owner, owner.kind == 'TalosHost') ||
      oldObject.metadata.ownerReferences.exists(owner,
      owner.?controller.orValue(false) && owner.kind == 'TalosConfig' && owner.apiVersion.startsWith('bootstrap.ichor.maesh.dev/')))
    message: the infrastructure manager may delete only the bootstrap data Secret of a TalosConfig, and credentials that only TalosHosts own
    reason: Forbidden
  - expression: >-
      request.operation != 'UPDATE' || has(oldObject.metadata.ownerReferences) && oldObject.metadata.name.matches('-talos(config)?$') &&
      object.?data == oldObject.?data && object.?immutable == oldObject.?immutable &&
      object.metadata.?labels == oldObject.metadata.?labels && object.metadata.?annotations == oldObject.metadata.?annotations &&
      object.metadata.?finalizers == oldObject.metadata.?finalizers &&
      object.metadata.?ownerReferences.orValue([]).filter(owner, owner.kind != 'TalosHost').map(owner, owner.uid) ==
      oldObject.metadata.ownerReferences.filter(owner, owner.kind != 'TalosHost').map(owner, owner.uid)
    message: the infrastructure manager may change only which TalosHosts own a cluster's credentials
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: secret-deletion
spec:
  policyName: secret-deletion
  validationActions:
  - Deny
