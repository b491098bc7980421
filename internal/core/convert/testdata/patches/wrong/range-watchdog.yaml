# Below the watchdog's least timeout.
# contract: v1.14
# machine-type: worker
# want: /timeout
# want: 10s
apiVersion: v1alpha1
kind: WatchdogTimerConfig
device: /dev/watchdog0
timeout: 5s
