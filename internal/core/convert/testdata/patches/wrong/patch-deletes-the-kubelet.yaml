# To go back to the legacy layout by half: no kubelet is left.
# contract: v1.14
# machine-type: worker
# want: KubeletConfig
# want: change it instead of removing it
apiVersion: v1alpha1
kind: KubeletConfig
$patch: delete
