# A variable that the OOM handler does not have.
# contract: v1.14
# machine-type: worker
# want: triggerExpression
# want: memory_free
apiVersion: v1alpha1
kind: OOMConfig
triggerExpression: memory_free < 100
