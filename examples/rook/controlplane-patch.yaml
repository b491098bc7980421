# A merge patch for the TalosControlPlane. It replaces any gates that are already set.
# kubectl patch taloscontrolplane NAME --type merge --patch-file examples/rook/controlplane-patch.yaml
spec:
  nodeOperations:
    maxUnavailableWorkers: 1
    hooks:
      beforeDrain: {namespace: rook-ceph, name: ceph-ok-to-stop}
      afterReboot: {namespace: rook-ceph, name: ceph-wait-for-osds}
    gates:
    - name: ceph
      object: {apiVersion: ceph.rook.io/v1, kind: CephCluster, namespace: rook-ceph, name: rook-ceph}
      expression: object.status.ceph.health == "HEALTH_OK"
      message: Ceph is not healthy
      deletions: Hold
    # Only the operator updates the status of the CephCluster.
    - name: rook-operator
      object: {apiVersion: apps/v1, kind: Deployment, namespace: rook-ceph, name: rook-ceph-operator}
      expression: has(object.status.availableReplicas)
      message: the Rook operator is not running
      deletions: Hold
