# The node counts as connected only when proxy and registry answer.
# contract: v1.14
# machine-type: worker
apiVersion: v1alpha1
kind: TCPProbeConfig
name: proxy
endpoint: proxy.corp.example.com:3128
interval: 5s
failureThreshold: 3
timeout: 2s
---
apiVersion: v1alpha1
kind: HTTPProbeConfig
name: registry
url: https://registry.corp.example.com/v2/
interval: 10s
failureThreshold: 6
timeout: 5s
