# Two manifests of one name.
# contract: v1.12
# machine-type: controlplane
# want: /cluster/inlineManifests/1/name
# want: choose another
cluster:
  inlineManifests:
    - name: namespaces
      contents: |
        apiVersion: v1
        kind: Namespace
        metadata:
          name: a
    - name: namespaces
      contents: |
        apiVersion: v1
        kind: Namespace
        metadata:
          name: b
