# A quote that never ends.
# contract: v1.14
# machine-type: worker
# want: :8:
# want: quote
apiVersion: v1alpha1
kind: HostnameConfig
auto: "off
hostname: worker-1
