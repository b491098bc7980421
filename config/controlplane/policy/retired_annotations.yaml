# Earlier releases took requests and consents in annotations. The manager converts those that are stored, and this policy names the
# replacement of a new one. It exempts the managers that copy annotations from a Machine template, which would otherwise stall.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: retired-annotations
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [cluster.x-k8s.io]
      apiVersions: ["*"]
      operations: [UPDATE]
      resources: [clusters, machines]
    - apiGroups: [controlplane.ichor.maesh.dev]
      apiVersions: ["*"]
      operations: [UPDATE]
      resources: [taloscontrolplanes]
    - apiGroups: [""]
      apiVersions: [v1]
      operations: [UPDATE]
      resources: [secrets]
  matchConditions:
  - name: by-a-user
    expression: "!request.userInfo.username.matches('^system:serviceaccount:[^:]+:(capi|ichor-controlplane)-manager$')"
  validations:
  - expression: >-
      ['controlplane.ichor.maesh.dev/reboot'].all(key,
      !object.metadata.?annotations[?key].hasValue() || object.metadata.?annotations[?key] == oldObject.metadata.?annotations[?key])
    message: >-
      the annotation reboot is retired. Set spec.reboot of the TalosNode, or run 'clusterctl ichor reboot HOST'
    reason: Forbidden
  - expression: >-
      ['controlplane.ichor.maesh.dev/abort-operation'].all(key,
      !object.metadata.?annotations[?key].hasValue() || object.metadata.?annotations[?key] == oldObject.metadata.?annotations[?key])
    message: >-
      the annotation abort-operation is retired. Set spec.abort of the TalosNode, or run 'clusterctl ichor abort HOST'
    reason: Forbidden
  - expression: >-
      ['overwrite-disks', 'accept-disks', 'erase-volumes', 'insist', 'etcd-lost', 'erase-former-members'].map(name, 'controlplane.ichor.maesh.dev/' + name).all(key,
      !object.metadata.?annotations[?key].hasValue() || object.metadata.?annotations[?key] == oldObject.metadata.?annotations[?key])
    message: >-
      the annotations overwrite-disks, accept-disks, erase-volumes, insist, etcd-lost and erase-former-members are retired.
      Run 'clusterctl ichor accept ID' with the ID from the message that asks
    reason: Forbidden
  - expression: >-
      ['controlplane.ichor.maesh.dev/take-over'].all(key,
      !object.metadata.?annotations[?key].orValue('').startsWith('term-') || object.metadata.?annotations[?key] == oldObject.metadata.?annotations[?key])
    message: >-
      a term in the annotation take-over is retired. Run 'clusterctl ichor accept ID' with the ID from the message that names the holder
    reason: Forbidden
  - expression: >-
      ['controlplane.ichor.maesh.dev/rotate-talos-ca', 'controlplane.ichor.maesh.dev/rotate-kubernetes-ca'].all(key,
      !object.metadata.?annotations[?key].hasValue() || object.metadata.?annotations[?key] == oldObject.metadata.?annotations[?key])
    message: >-
      the annotations rotate-talos-ca and rotate-kubernetes-ca are retired. Set spec.rotate of the TalosControlPlane, or run 'clusterctl ichor rotate-ca'
    reason: Forbidden
  - expression: >-
      ['bootstrap.ichor.maesh.dev/rotate', 'controlplane.ichor.maesh.dev/rotate'].all(key,
      !object.metadata.?annotations[?key].hasValue() || object.metadata.?annotations[?key] == oldObject.metadata.?annotations[?key])
    message: >-
      the annotation rotate is retired. To get a new client certificate, delete the Secret
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: retired-annotations
spec:
  policyName: retired-annotations
  validationActions:
  - Deny
