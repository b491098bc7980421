# A number of seconds without its unit.
# contract: v1.14
# machine-type: worker
# want: /timeout
# want: 1m30s
apiVersion: v1alpha1
kind: WatchdogTimerConfig
device: /dev/watchdog0
timeout: 120
