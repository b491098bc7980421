# apiVersion forgotten.
# contract: v1.14
# machine-type: worker
# want: apiVersion is missing
# want: set it to v1alpha1
kind: KernelModuleConfig
name: nvme_tcp
