# One link as text, where a list is wanted.
# contract: v1.14
# machine-type: worker
# want: /links
# want: want a list, found a string
apiVersion: v1alpha1
kind: BridgeConfig
name: br0
links: eth0
