# A Deployment.
# contract: v1.14
# machine-type: controlplane
# want: Kubernetes manifest
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
spec:
  replicas: 1
