# Old in-tree iSCSI needs the host's namespaces: workloads are not isolated.
# contract: v1.14
# machine-type: worker
apiVersion: v1alpha1
kind: SecurityProfileConfig
workloadIsolation: false
