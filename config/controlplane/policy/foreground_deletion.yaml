# In a foreground deletion, Kubernetes deletes a Machine's infrastructure before Cluster API has waited for its hooks. The policy also
# applies to the garbage collector, so the foreground deletion of an owner waits until that has deleted its Machines in the background.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: foreground-deletion
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [cluster.x-k8s.io]
      apiVersions: ["*"]
      operations: [DELETE]
      resources: [machines]
  matchConditions:
  - name: in-the-foreground
    expression: has(request.options.propagationPolicy) && request.options.propagationPolicy == 'Foreground'
  validations:
  - expression: >-
      !has(oldObject.metadata.annotations) ||
      !oldObject.metadata.annotations.exists(key, key.contains('.delete.hook.machine.cluster.x-k8s.io/ichor-'))
    message: >-
      a foreground deletion would destroy the machine without a drain, a storage check or leaving etcd. Delete it in the background:
      omit --cascade=foreground, or in Argo CD, choose Background or set the sync option PrunePropagationPolicy=background
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: foreground-deletion
spec:
  policyName: foreground-deletion
  validationActions:
  - Deny
