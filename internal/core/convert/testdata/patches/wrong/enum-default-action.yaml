# iptables says DROP, Talos says block.
# contract: v1.14
# machine-type: worker
# want: ingress
# want: block
apiVersion: v1alpha1
kind: NetworkDefaultActionConfig
ingress: drop
