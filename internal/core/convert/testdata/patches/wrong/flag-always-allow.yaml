# Everybody may do anything.
# contract: v1.12
# machine-type: controlplane
# want: /cluster/apiServer/extraArgs/authorization-mode
# want: use Node, RBAC and Webhook
cluster:
  apiServer:
    extraArgs:
      authorization-mode: AlwaysAllow
