# The same duty for 1.12, with rotation of the log.
# contract: v1.12
# machine-type: controlplane
cluster:
  apiServer:
    extraArgs:
      audit-log-maxage: "30"
      audit-log-maxbackup: "10"
      audit-log-maxsize: "100"
    auditPolicy:
      apiVersion: audit.k8s.io/v1
      kind: Policy
      rules:
        - level: None
          userGroups: ["system:nodes"]
          verbs: [get]
        - level: Metadata
