# Indented with tabs by an editor.
# contract: v1.14
# machine-type: worker
# want: :9:
# want: begins with a tab
apiVersion: v1alpha1
kind: SysctlConfig
params:
	vm.swappiness: "10"
