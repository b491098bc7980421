apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata:
  name: mutating-webhook-configuration
  annotations:
    cert-manager.io/inject-ca-from: CERTIFICATE_NAMESPACE/CERTIFICATE_NAME
webhooks:
# Keeps Ichor's annotations, labels and finalizers when an object is replaced with its manifest, as by kubectl replace or Argo CD's
# Replace=true. No other request reaches the webhook, so no other fails while the manager is down.
- name: keep-records.controlplane.ichor.maesh.dev
  admissionReviewVersions: [v1]
  clientConfig:
    service: {name: webhook-service, namespace: system, path: /keep-records}
  failurePolicy: Fail
  matchPolicy: Equivalent
  sideEffects: None
  timeoutSeconds: 10
  rules:
  - {operations: [UPDATE], apiGroups: [controlplane.ichor.maesh.dev], apiVersions: [v1alpha1], resources: [taloscontrolplanes]}
  - {operations: [UPDATE], apiGroups: [bootstrap.ichor.maesh.dev], apiVersions: [v1alpha1], resources: [talosconfigs]}
  - {operations: [UPDATE], apiGroups: [infrastructure.ichor.maesh.dev], apiVersions: [v1alpha1], resources: [taloshosts, taloshostmachines]}
  - {operations: [UPDATE], apiGroups: [cluster.x-k8s.io], apiVersions: [v1beta2], resources: [clusters, machines]}
  - {operations: [UPDATE], apiGroups: [""], apiVersions: [v1], resources: [secrets]}
  matchConditions:
  # A patch, and an update of an object that was read first, have the UID. The API server adds it to a manifest only after this webhook.
  - name: replaced-with-a-manifest
    expression: "!has(object.metadata.uid)"
  - name: has-records
    expression: >-
      (has(oldObject.metadata.annotations) && oldObject.metadata.annotations.exists(key, key.matches('ichor[.]maesh[.]dev/|/ichor-'))) ||
      (has(oldObject.metadata.finalizers) && oldObject.metadata.finalizers.exists(key, key.contains('ichor.maesh.dev/')))
# Records who has made a request. Creations and changes of the status do not reach the webhook.
- name: requested-by.controlplane.ichor.maesh.dev
  admissionReviewVersions: [v1]
  clientConfig:
    service: {name: webhook-service, namespace: system, path: /requested-by}
  failurePolicy: Fail
  matchPolicy: Equivalent
  sideEffects: None
  timeoutSeconds: 10
  rules:
  - {operations: [UPDATE], apiGroups: [controlplane.ichor.maesh.dev], apiVersions: [v1alpha1], resources: [talosnodes]}
  matchConditions:
  - name: changes-the-spec
    expression: has(object.spec) != has(oldObject.spec) || (has(object.spec) && object.spec != oldObject.spec)
# Records who has given a consent.
- name: accepted-by.controlplane.ichor.maesh.dev
  admissionReviewVersions: [v1]
  clientConfig:
    service: {name: webhook-service, namespace: system, path: /accepted-by}
  failurePolicy: Fail
  matchPolicy: Equivalent
  sideEffects: None
  timeoutSeconds: 10
  rules:
  - {operations: [CREATE], apiGroups: [controlplane.ichor.maesh.dev], apiVersions: [v1alpha1], resources: [talosconsents]}
