# VRFs came with Talos 1.13.
# contract: v1.12
# machine-type: worker
# want: VRFConfig
# want: v1.13
apiVersion: v1alpha1
kind: VRFConfig
name: vrf-storage
links: [eth1]
table: "200"
