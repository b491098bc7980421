# A line of modprobe.conf as a name.
# contract: v1.14
# want: KernelModuleConfig
# want: and list parameters separately
apiVersion: v1alpha1
kind: KernelModuleConfig
name: loop max_loop=8
