# More than all of the memory.
# contract: v1.14
# machine-type: worker
# want: maxPoolPercent
# want: 100
apiVersion: v1alpha1
kind: ZswapConfig
maxPoolPercent: 120
