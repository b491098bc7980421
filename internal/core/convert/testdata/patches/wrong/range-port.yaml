# Ports end at 65535.
# contract: v1.14
# machine-type: worker
# want: port
# want: 65535
apiVersion: v1alpha1
kind: KubePrismConfig
port: 74450
