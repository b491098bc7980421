# SPDX-License-Identifier: Apache-2.0
# The health checks of Ichor's kinds, as the entries of Argo CD's ConfigMap that they are. Beside what the ConfigMap has:
# kubectl kustomize docs/gitops/argocd | kubectl apply --server-side --field-manager=ichor -f -
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: argocd
generatorOptions:
  disableNameSuffixHash: true
configMapGenerator:
- name: argocd-cm
  files:
  - resource.customizations.health.bootstrap.ichor.maesh.dev_TalosClusterConfig=bootstrap.ichor.maesh.dev/TalosClusterConfig/health.lua
  - resource.customizations.health.bootstrap.ichor.maesh.dev_TalosConfig=bootstrap.ichor.maesh.dev/TalosConfig/health.lua
  - resource.customizations.health.bootstrap.ichor.maesh.dev_TalosConfigPatch=bootstrap.ichor.maesh.dev/TalosConfigPatch/health.lua
  - resource.customizations.health.bootstrap.ichor.maesh.dev_TalosConfigTemplate=bootstrap.ichor.maesh.dev/TalosConfigTemplate/health.lua
  - resource.customizations.health.bootstrap.ichor.maesh.dev_TalosStorage=bootstrap.ichor.maesh.dev/TalosStorage/health.lua
  - resource.customizations.health.cluster.x-k8s.io_Cluster=cluster.x-k8s.io/Cluster/health.lua
  - resource.customizations.health.cluster.x-k8s.io_MachineDeployment=cluster.x-k8s.io/MachineDeployment/health.lua
  - resource.customizations.health.controlplane.ichor.maesh.dev_TalosControlPlane=controlplane.ichor.maesh.dev/TalosControlPlane/health.lua
  - resource.customizations.health.infrastructure.ichor.maesh.dev_TalosHost=infrastructure.ichor.maesh.dev/TalosHost/health.lua
