# Encrypted by ansible-vault.
# contract: v1.14
# machine-type: worker
# want: /params/kernel.domainname: has a YAML tag
# want: which another tool resolves
apiVersion: v1alpha1
kind: SysctlConfig
params:
  kernel.domainname: !vault hunter2
