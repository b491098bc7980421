# Restart machines that hang.
# contract: v1.12
# machine-type: worker
apiVersion: v1alpha1
kind: WatchdogTimerConfig
device: /dev/watchdog0
timeout: 2m0s
