# A deletion cannot be taken back, so Cluster API's own wait until the control-plane manager has removed the Machine's guard.
# The policy needs no running manager, and applies to nobody else.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: deletion-guard
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [cluster.x-k8s.io]
      apiVersions: ["*"]
      operations: [DELETE]
      resources: [machines]
  matchConditions:
  - name: by-cluster-api
    expression: request.userInfo.username.matches('^system:serviceaccount:[^:]+:capi-manager$')
  validations:
  - expression: >-
      has(oldObject.metadata.deletionTimestamp) || !has(oldObject.metadata.annotations) ||
      !('controlplane.ichor.maesh.dev/deletion-guard' in oldObject.metadata.annotations)
    message: >-
      Ichor has not admitted this deletion yet. If that lasts, the Machine's condition DeletionAllowed has the cause
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: deletion-guard
spec:
  policyName: deletion-guard
  validationActions:
  - Deny
