# SPDX-License-Identifier: Apache-2.0
# For spec.healthCheckExprs of Flux's Kustomizations (Flux 2.5 and newer): tells a fault from waiting, which kstatus alone
# cannot. An object that no manager has looked at yet has no status: Flux cannot evaluate these then, and asks again.
healthCheckExprs:
- apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
  kind: TalosConfig
  current: status.conditions.exists(c, c.type == 'Ready' && c.status == 'True')
  failed: >-
    status.conditions.exists(c, c.status == 'False' && (
    c.type == 'SecretsBundleAvailable' ||
    c.type == 'ConfigRendered' && c.reason != 'WaitingForInputs' ||
    c.type == 'DataSecretAvailable' && !(c.reason in ['WaitingForOwner', 'WaitingForCluster',
    'WaitingForClusterInfrastructureReady', 'WaitingForControlPlaneEndpoint', 'NotAvailable']) ||
    c.type == 'DataSecretAvailable' && c.reason == 'NotAvailable' &&
    status.conditions.exists(r, r.type == 'ConfigRendered' && r.status == 'True')))
- apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
  kind: TalosClusterConfig
  current: status.conditions.exists(c, c.type == 'Ready' && c.status == 'True')
  failed: status.conditions.exists(c, c.type == 'Ready' && c.status == 'False')
- apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
  kind: TalosConfigPatch
  current: status.conditions.exists(c, c.type == 'Ready' && c.status == 'True')
  failed: status.conditions.exists(c, c.type == 'Ready' && c.status == 'False')
# The control-plane provider writes this status. Omit this entry if you run only the bootstrap provider.
- apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
  kind: TalosStorage
  current: status.conditions.exists(c, c.type == 'Ready' && c.status == 'True')
  failed: status.conditions.exists(c, c.type == 'Ready' && c.status == 'False' && c.reason != 'MachinesNotConverged')
