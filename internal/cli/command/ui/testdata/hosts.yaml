# Hosts as kubectl get prints them.
apiVersion: infrastructure.ichor.maesh.dev/v1alpha1
kind: TalosHost
metadata: {name: rack1-a, namespace: default}
spec: {address: 192.0.2.11}
status:
  phase: Provisioned
  talosVersion: v1.14.1
  claim: {clusterName: demo, machineName: demo-storage-1}
---
apiVersion: infrastructure.ichor.maesh.dev/v1alpha1
kind: TalosHost
metadata: {name: rack1-b, namespace: default}
spec: {address: 192.0.2.12}
status: {phase: Available, talosVersion: v1.14.1}
---
apiVersion: infrastructure.ichor.maesh.dev/v1alpha1
kind: TalosHost
metadata: {name: rack2-a, namespace: default}
spec: {address: 192.0.2.21}
status:
  phase: Available
  conditions:
    - {type: Ready, status: "False", reason: Unreachable, message: The host does not respond, lastTransitionTime: "2026-01-01T00:00:00Z"}
