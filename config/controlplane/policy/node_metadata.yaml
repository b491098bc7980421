# Whoever may request a reboot may patch a TalosNode. Its finalizers, owners, labels and annotations could hold up a deletion or a
# move, or show the node in another Cluster. So changing them needs the permission to delete the object.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: node-metadata
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [controlplane.ichor.maesh.dev]
      apiVersions: ["*"]
      operations: [UPDATE]
      resources: [talosnodes]
  matchConditions:
  - name: may-not-delete
    expression: "!authorizer.requestResource.check('delete').allowed()"
  validations:
  - expression: >-
      object.metadata.?finalizers == oldObject.metadata.?finalizers &&
      object.metadata.?ownerReferences == oldObject.metadata.?ownerReferences &&
      object.metadata.?labels == oldObject.metadata.?labels &&
      [object, oldObject].all(each, each.metadata.?annotations.orValue({}).all(key, key == 'kubectl.kubernetes.io/last-applied-configuration' ||
      object.metadata.?annotations[?key] == oldObject.metadata.?annotations[?key]))
    message: >-
      the metadata of a TalosNode is Ichor's, and changing it needs the permission to delete the object. Set only spec.reboot, spec.abort or spec.retry
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: node-metadata
spec:
  policyName: node-metadata
  validationActions:
  - Deny
