# NTS proves names, which addresses do not have.
# contract: v1.14
# machine-type: worker
# want: NTS
# want: 10.0.0.1
apiVersion: v1alpha1
kind: TimeSyncConfig
ntp:
  servers: [10.0.0.1]
  useNTS: true
