# useNTS came with Talos 1.14.
# contract: v1.13
# machine-type: worker
# want: /ntp/useNTS
# want: v1.14
apiVersion: v1alpha1
kind: TimeSyncConfig
ntp:
  servers: [time.cloudflare.com]
  useNTS: true
