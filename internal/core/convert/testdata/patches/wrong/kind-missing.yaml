# kind forgotten.
# contract: v1.14
# machine-type: worker
# want: kind is missing
apiVersion: v1alpha1
name: nvme_tcp
