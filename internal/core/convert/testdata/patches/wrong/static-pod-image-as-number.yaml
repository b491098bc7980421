# YAML takes the image for a number.
# contract: v1.13
# machine-type: worker
# want: /machine/pods
# want: spec.containers[0].image: want text
machine:
  pods:
    - apiVersion: v1
      kind: Pod
      metadata:
        name: web
      spec:
        containers:
          - name: web
            image: 1.25
