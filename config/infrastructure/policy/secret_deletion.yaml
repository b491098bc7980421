# The manager deletes stale bootstrap data, so that it is rendered again. RBAC cannot select Secrets by their owner, so the role allows
# deleting any Secret, and this policy limits that. The manager cannot change a Secret, and so cannot give one another owner.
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
      resources:
      - secrets
  matchConditions:
  # Any namespace matches, because clusterctl's --target-namespace moves the ServiceAccount and does not rewrite this expression.
  - name: infrastructure-manager
    expression: request.userInfo.username.matches('^system:serviceaccount:[^:]+:ichor-infrastructure-manager$')
  validations:
  - expression: >-
      oldObject.metadata.?ownerReferences.orValue([]).exists(owner,
      owner.?controller.orValue(false) && owner.kind == 'TalosConfig' && owner.apiVersion.startsWith('bootstrap.ichor.maesh.dev/'))
    message: the infrastructure manager may delete only the bootstrap data Secret of a TalosConfig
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
