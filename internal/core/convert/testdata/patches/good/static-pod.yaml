# HAProxy on each worker as a static pod.
# contract: v1.14
# machine-type: worker
apiVersion: v1alpha1
kind: KubeStaticPodConfig
name: haproxy
pod:
  apiVersion: v1
  kind: Pod
  metadata:
    name: haproxy
    namespace: kube-system
  spec:
    hostNetwork: true
    priorityClassName: system-node-critical
    containers:
      - name: haproxy
        image: docker.io/library/haproxy:3.1-alpine
        args: ["-f", "/var/haproxy/haproxy.cfg"]
        resources:
          requests:
            cpu: 50m
            memory: 64Mi
        volumeMounts:
          - name: config
            mountPath: /var/haproxy
            readOnly: true
    volumes:
      - name: config
        hostPath:
          path: /var/haproxy
          type: Directory
