# A map where text is wanted.
# contract: v1.14
# machine-type: worker
# want: /hostname
# want: want a string, found a map
apiVersion: v1alpha1
kind: HostnameConfig
auto: "off"
hostname:
  name: worker-1
