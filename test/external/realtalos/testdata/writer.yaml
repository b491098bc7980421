# A claim, and a workload that runs writer.sh on it.
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: CLAIM
provisioner: driver.longhorn.io
parameters:
  numberOfReplicas: "REPLICAS"
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: CLAIM
  namespace: default
spec:
  storageClassName: CLAIM
  accessModes: [ReadWriteOnce]
  resources:
    requests:
      storage: 1Gi
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: CLAIM
  namespace: default
spec:
  replicas: 1
  strategy:
    type: Recreate
  selector:
    matchLabels:
      writer: CLAIM
  template:
    metadata:
      labels:
        writer: CLAIM
    spec:
      containers:
      - name: writer
        image: IMAGE
        command: [sh, -c, SCRIPT]
        workingDir: /data
        volumeMounts:
        - name: data
          mountPath: /data
      volumes:
      - name: data
        persistentVolumeClaim:
          claimName: CLAIM
