# A typo inside the pod.
# contract: v1.14
# machine-type: worker
# want: /pod
# want: hostNetwork
apiVersion: v1alpha1
kind: KubeStaticPodConfig
name: web
pod:
  apiVersion: v1
  kind: Pod
  metadata:
    name: web
  spec:
    hostnetwork: true
    containers:
      - name: web
        image: registry.corp.example.com/web:1
