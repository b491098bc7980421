# Machine events to the inventory.
# contract: v1.12
# machine-type: worker
apiVersion: v1alpha1
kind: EventSinkConfig
endpoint: 10.12.0.6:8080
---
apiVersion: v1alpha1
kind: KmsgLogConfig
name: inventory
url: udp://10.12.0.6:3333/
