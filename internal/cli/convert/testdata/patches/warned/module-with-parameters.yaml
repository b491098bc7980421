# A line of modprobe.conf as a name.
# contract: v1.14
# want: KernelModuleConfig
# want: with parameters in a list of their own
apiVersion: v1alpha1
kind: KernelModuleConfig
name: loop max_loop=8
