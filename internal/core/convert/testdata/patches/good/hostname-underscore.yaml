# No name for DNS: Talos names the Node worker-1.
# contract: v1.14
# machine-type: worker
apiVersion: v1alpha1
kind: HostnameConfig
auto: "off"
hostname: worker_1
