# CoreDNS by Helm chart: Talos installs none.
# contract: v1.14
# machine-type: controlplane
apiVersion: v1alpha1
kind: KubeCoreDNSConfig
enabled: false
