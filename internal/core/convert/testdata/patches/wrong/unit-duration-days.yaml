# Talos' durations know no days.
# contract: v1.14
# machine-type: worker
# want: /interval
# want: 1m30s
apiVersion: v1alpha1
kind: FilesystemTrimConfig
interval: 7d
