# The e2e config for the local management cluster. The suite sets E2E_REPOSITORY to the clusterctl repository that it installed from.
# To test real machines, copy this file and list your infrastructure provider first, at the installed version. See test/e2e/README.md.
providers:
- name: sim
  type: InfrastructureProvider
  versions:
  - name: v0.1.1
    type: url
    value: ${E2E_REPOSITORY}/infrastructure-sim/v0.1.1/infrastructure-components.yaml
  files:
  - sourcePath: ../../../metadata.yaml
  - sourcePath: ../../../templates/sim/cluster-template.yaml
  - sourcePath: ../../../templates/sim/cluster-template-topology.yaml
  - sourcePath: ../../../templates/sim/clusterclass-ichor.yaml
- name: docker
  type: InfrastructureProvider
  versions:
  - name: v1.14.2
    type: url
    value: ${E2E_REPOSITORY}/infrastructure-docker/v1.14.2/infrastructure-components-development.yaml
  files:
  - sourcePath: ${E2E_REPOSITORY}/infrastructure-docker/v1.14.2/metadata.yaml
  - sourcePath: ../../../templates/cluster-template-capd.yaml

variables:
  KUBERNETES_VERSION: v1.36.1

intervals:
  default/wait-cluster: [5m, 1s]
  default/wait-control-plane: [5m, 1s]
  default/wait-worker-nodes: [5m, 1s]
  default/wait-machine-upgrade: [5m, 1s]
  default/wait-machine-remediation: [5m, 1s]
  default/wait-delete-cluster: [5m, 1s]
  # As upstream. A faster poll deletes a MachineSet so young that Cluster API may have lost its finalizer, which orphans its Machine.
  clusterclass-changes/wait-worker-nodes: [5m, 10s]
