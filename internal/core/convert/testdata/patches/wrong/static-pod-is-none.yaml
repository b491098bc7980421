# A Deployment where a pod is wanted.
# contract: v1.14
# machine-type: worker
# want: /pod
# want: kind Pod
apiVersion: v1alpha1
kind: KubeStaticPodConfig
name: web
pod:
  apiVersion: apps/v1
  kind: Deployment
  metadata:
    name: web
  spec:
    replicas: 1
