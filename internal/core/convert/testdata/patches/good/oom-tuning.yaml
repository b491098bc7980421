# Kill earlier than the kernel would, least important pods first.
# contract: v1.12
# machine-type: worker
apiVersion: v1alpha1
kind: OOMConfig
triggerExpression: memory_full_avg10 > 12.0 && time_since_trigger > duration("500ms")
sampleInterval: 250ms
