# A workload whose pods a drain must move one at a time.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: workload
  namespace: default
spec:
  replicas: 5
  selector:
    matchLabels:
      app: workload
  template:
    metadata:
      labels:
        app: workload
    spec:
      terminationGracePeriodSeconds: 1
      tolerations:
      - key: node-role.kubernetes.io/control-plane
        operator: Exists
      containers:
      - name: workload
        image: IMAGE
        command: [sh, -c, sleep 86400]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: workload
  namespace: default
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app: workload
