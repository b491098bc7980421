# The container has no image, and the pod no name.
# contract: v1.14
# machine-type: worker
# want: /pod
# want: metadata.name: want a name
# want: spec.containers[0].image: want an image
apiVersion: v1alpha1
kind: KubeStaticPodConfig
name: web
pod:
  apiVersion: v1
  kind: Pod
  metadata:
    namespace: kube-system
  spec:
    containers:
      - name: web
