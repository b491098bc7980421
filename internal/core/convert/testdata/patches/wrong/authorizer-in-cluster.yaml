# The API server cannot ask itself: it does not start with this connection.
# contract: v1.14
# machine-type: controlplane
# want: /webhook/connectionInfo
# want: KubeConfigFile
apiVersion: v1alpha1
kind: KubeAuthorizerConfig
name: policy
type: Webhook
webhook:
  timeout: 3s
  subjectAccessReviewVersion: v1
  matchConditionSubjectAccessReviewVersion: v1
  authorizedTTL: 5m
  unauthorizedTTL: 30s
  failurePolicy: NoOpinion
  connectionInfo:
    type: InClusterConfig
