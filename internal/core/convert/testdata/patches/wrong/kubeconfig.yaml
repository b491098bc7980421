# A kubeconfig.
# contract: v1.14
# machine-type: worker
# want: is a kubeconfig
apiVersion: v1
kind: Config
clusters: []
contexts: []
current-context: ""
users: []
