# Requests without a login, for a load balancer's health check.
# contract: v1.13
# machine-type: controlplane
cluster:
  apiServer:
    extraArgs:
      anonymous-auth: "true"
