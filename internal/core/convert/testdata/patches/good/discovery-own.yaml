# Discovery by a service of our own.
# contract: v1.14
# machine-type: controlplane
apiVersion: v1alpha1
kind: DiscoveryServiceConfig
name: default
endpoint: https://discovery.corp.example.com/
