# Node exporter as a static pod, before 1.14.
# contract: v1.12
# machine-type: worker
machine:
  pods:
    - apiVersion: v1
      kind: Pod
      metadata:
        name: node-exporter
        namespace: kube-system
      spec:
        hostNetwork: true
        hostPID: true
        containers:
          - name: node-exporter
            image: quay.io/prometheus/node-exporter:v1.9.1
            args:
              - --path.rootfs=/host
            ports:
              - containerPort: 9100
                hostPort: 9100
            volumeMounts:
              - name: root
                mountPath: /host
                readOnly: true
                mountPropagation: HostToContainer
        volumes:
          - name: root
            hostPath:
              path: /
