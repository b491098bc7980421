# JSON patch that removes the exclusion label.
# contract: v1.13
# machine-type: controlplane
[{"op": "remove", "path": "/machine/nodeLabels/node.kubernetes.io~1exclude-from-external-load-balancers"}]
