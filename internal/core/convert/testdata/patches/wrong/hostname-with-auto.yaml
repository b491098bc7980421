# Two ways to name a machine at once.
# contract: v1.14
# machine-type: worker
# want: HostnameConfig
# want: auto
apiVersion: v1alpha1
kind: HostnameConfig
auto: stable
hostname: worker-1
