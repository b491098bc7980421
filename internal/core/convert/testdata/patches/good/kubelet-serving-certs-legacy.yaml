# The same, from the Talos 1.7 guide.
# contract: v1.13
# machine-type: controlplane
machine:
  kubelet:
    extraArgs:
      rotate-server-certificates: true
cluster:
  extraManifests:
    - https://manifests.corp.example.com/kubelet-serving-cert-approver/standalone-install.yaml
    - https://manifests.corp.example.com/metrics-server/components.yaml
