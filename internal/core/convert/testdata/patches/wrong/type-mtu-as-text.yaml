# A number in quotes.
# contract: v1.14
# machine-type: worker
# want: /mtu
# want: whole number
apiVersion: v1alpha1
kind: LinkConfig
name: eth0
mtu: "nine thousand"
