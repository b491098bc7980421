# Radio site: hardware clock over PTP in place of NTP.
# contract: v1.13
# machine-type: worker
apiVersion: v1alpha1
kind: TimeSyncConfig
ptp:
  devices:
    - /dev/ptp0
