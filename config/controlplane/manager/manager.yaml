apiVersion: apps/v1
kind: Deployment
metadata:
  name: controller-manager
  namespace: system
  labels:
    control-plane: controller-manager
spec:
  selector:
    matchLabels:
      control-plane: controller-manager
  replicas: 1
  template:
    metadata:
      labels:
        control-plane: controller-manager
    spec:
      containers:
      # clusterctl looks for a container of this name.
      - name: manager
        image: controller:latest
        command:
        - /manager
        args:
        - "--leader-elect"
        - "--diagnostics-address=${CAPI_DIAGNOSTICS_ADDRESS:=:8443}"
        - "--insecure-diagnostics=${CAPI_INSECURE_DIAGNOSTICS:=false}"
        # The POD_ variables let the manager detect that it runs in a cluster that it manages.
        env:
        - name: POD_NAMESPACE
          valueFrom:
            fieldRef:
              fieldPath: metadata.namespace
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: POD_UID
          valueFrom:
            fieldRef:
              fieldPath: metadata.uid
        # About 80% of the memory limit below. Change the two together.
        - name: GOMEMLIMIT
          value: 400MiB
        ports:
        - containerPort: 9440
          name: healthz
          protocol: TCP
        - containerPort: 8443
          name: metrics
          protocol: TCP
        # The manager answers once its definitions are served, for which it waits up to a minute. Only then does the liveness probe begin.
        startupProbe:
          httpGet:
            path: /healthz
            port: healthz
          periodSeconds: 2
          failureThreshold: 45
        readinessProbe:
          httpGet:
            path: /readyz
            port: healthz
        livenessProbe:
          httpGet:
            path: /healthz
            port: healthz
        resources:
          requests:
            cpu: 100m
            memory: 128Mi
          limits:
            memory: 512Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          privileged: false
          readOnlyRootFilesystem: true
          runAsGroup: 65532
          runAsUser: 65532
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /etc/ichor
          name: talos-releases
          readOnly: true
      # With this ConfigMap, a user adds Talos releases to those that Ichor knows.
      volumes:
      - name: talos-releases
        configMap:
          name: talos-releases
          optional: true
      securityContext:
        # Makes a volume for etcd snapshots writable. OnRootMismatch keeps a restart from changing the modes of existing snapshots.
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      serviceAccountName: manager
      terminationGracePeriodSeconds: 10
      tolerations:
      - effect: NoSchedule
        key: node-role.kubernetes.io/control-plane
      - effect: NoSchedule
        key: controlplane.ichor.maesh.dev/shut-down
