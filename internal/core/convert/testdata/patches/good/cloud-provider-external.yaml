# vSphere: nodes wait for the cloud controller manager, which comes as a manifest.
# contract: v1.14
# machine-type: controlplane
cluster:
  externalCloudProvider:
    enabled: true
    manifests:
      - https://manifests.corp.example.com/vsphere-ccm/v1.33/cpi.yaml
