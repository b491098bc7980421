# No name that a Node can have.
# contract: v1.14
# machine-type: worker
# want: /hostname
# want: not a hostname
apiVersion: v1alpha1
kind: HostnameConfig
auto: "off"
hostname: worker..1
