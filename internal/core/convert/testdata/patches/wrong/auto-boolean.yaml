# A boolean where the word "off" is meant.
# contract: v1.14
# machine-type: worker
# want: /auto
# want: "off"
apiVersion: v1alpha1
kind: HostnameConfig
auto: false
hostname: worker-1
