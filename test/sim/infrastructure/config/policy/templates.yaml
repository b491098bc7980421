# A template is what machines were made from, and is not changed. The topology controller must be able to ask what a change would
# come to; a rule in the definition could not tell its question from a change.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: immutable-templates
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups:
      - infrastructure.ichor.maesh.dev
      apiVersions:
      - "*"
      operations:
      - UPDATE
      resources:
      - simclustertemplates
      - simmachinetemplates
  validations:
  - expression: >-
      object.spec == oldObject.spec ||
      (has(request.dryRun) && request.dryRun && has(object.metadata.annotations) &&
      "topology.cluster.x-k8s.io/dry-run" in object.metadata.annotations)
    message: "spec: templates are immutable: create a new template and reference it instead"
    reason: Invalid
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: immutable-templates
spec:
  policyName: immutable-templates
  validationActions:
  - Deny
