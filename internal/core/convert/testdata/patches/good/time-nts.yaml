# Authenticated time from two public servers.
# contract: v1.14
# machine-type: controlplane
apiVersion: v1alpha1
kind: TimeSyncConfig
enabled: true
bootTimeout: 2m0s
ntp:
  servers:
    - time.cloudflare.com
    - nts.netnod.se
  useNTS: true
