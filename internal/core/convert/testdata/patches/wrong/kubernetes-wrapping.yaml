# Talos document with the metadata and spec of a Kubernetes object.
# contract: v1.14
# machine-type: worker
# want: /metadata
# want: has no metadata: and spec:
apiVersion: v1alpha1
kind: UserVolumeConfig
metadata:
  name: data
spec:
  provisioning:
    diskSelector:
      match: disk.transport == "nvme"
    minSize: 100GiB
