# SPDX-License-Identifier: Apache-2.0
# For the spec of a Flux Kustomization (Flux 2.5 and newer) that has all objects of a cluster, `wait: true` and a short `retryInterval`.
# docs/how-to/gitops.md has a complete example. Flux cannot evaluate an object that has no status yet, and checks it again.
#
# If you run only the bootstrap provider, omit every inProgress, and the entries for TalosStorage and TalosControlPlane.
healthCheckExprs:
- apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
  kind: TalosConfig
  current: status.conditions.exists(c, c.type == 'Ready' && c.status == 'True')
  failed: >-
    status.conditions.exists(c, c.status == 'False' && (
    c.type == 'SecretsBundleAvailable' ||
    c.type == 'ConfigRendered' && c.reason != 'WaitingForInputs' ||
    c.type == 'DataSecretAvailable' && !(c.reason in ['WaitingForOwner', 'WaitingForCluster',
    'WaitingForClusterInfrastructureReady', 'WaitingForControlPlaneEndpoint', 'WaitingForHost', 'WaitingForAddress', 'NotAvailable']) ||
    c.type == 'DataSecretAvailable' && c.reason == 'NotAvailable' &&
    status.conditions.exists(r, r.type == 'ConfigRendered' && r.status == 'True')))
- apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
  kind: TalosClusterConfig
  inProgress: >-
    !status.conditions.exists(c, c.type == 'Ready' && c.status == 'False' ||
    c.type == 'RolledOut' && c.observedGeneration == metadata.generation && c.reason in ['RolledOut', 'RolloutStopped'])
  failed: status.conditions.exists(c, c.type == 'Ready' && c.status == 'False' || c.reason == 'RolloutStopped')
  current: status.conditions.exists(c, c.type == 'Ready' && c.status == 'True')
- apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
  kind: TalosConfigPatch
  inProgress: >-
    !status.conditions.exists(c, c.type == 'Ready' && c.status == 'False' && c.reason != 'ApplyFailed' ||
    c.type == 'RolledOut' && c.observedGeneration == metadata.generation && c.reason in ['RolledOut', 'RolloutStopped'])
  failed: status.conditions.exists(c, c.type == 'Ready' && c.status == 'False' || c.reason == 'RolloutStopped')
  current: status.conditions.exists(c, c.type == 'Ready' && c.status == 'True')
- apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
  kind: TalosStorage
  inProgress: >-
    !status.conditions.exists(c, c.type == 'Ready' && c.status == 'False' && c.reason != 'MachinesNotConverged' ||
    c.type == 'RolledOut' && c.observedGeneration == metadata.generation && c.reason in ['RolledOut', 'RolloutStopped'])
  failed: status.conditions.exists(c, c.type == 'Ready' && c.status == 'False' && c.reason != 'MachinesNotConverged' || c.reason == 'RolloutStopped')
  current: status.conditions.exists(c, c.type == 'Ready' && c.status == 'True')
- apiVersion: controlplane.ichor.maesh.dev/v1alpha1
  kind: TalosControlPlane
  failed: >-
    status.plan.reason in ['Paused', 'HeldElsewhere'] ||
    status.conditions.exists(c, c.type == 'RolledOut' && c.reason == 'RolloutStopped')
  current: status.conditions.exists(c, c.type == 'RolledOut' && c.status == 'True' && c.observedGeneration == metadata.generation)
# A spare host may be off. One that a Machine needs holds up its control plane or MachineDeployment.
- apiVersion: infrastructure.ichor.maesh.dev/v1alpha1
  kind: TalosHost
  current: "true"
# Right after an edit, Cluster API still counts the old Machines as up to date, so their versions are compared too.
- apiVersion: cluster.x-k8s.io/v1beta2
  kind: MachineDeployment
  current: >-
    status.observedGeneration == metadata.generation &&
    ['replicas', 'upToDateReplicas', 'readyReplicas'].all(n, (n in status ? status[n] : 0) == spec.replicas) &&
    (!has(spec.template.spec.version) || !has(status.versions) || status.versions.all(v, v.version == spec.template.spec.version))
# With a ClusterClass, the Cluster is the only one of these three that is in Git. Ichor copies the condition RolledOut to it.
- apiVersion: cluster.x-k8s.io/v1beta2
  kind: Cluster
  failed: >-
    has(spec.topology) && (has(spec.paused) && spec.paused ||
    status.conditions.exists(c, c.type == 'RolledOut' && c.observedGeneration == metadata.generation && c.reason in ['RolloutStopped', 'Paused']))
  current: >-
    !has(spec.topology) ||
    (['Available', 'TopologyReconciled'] + (spec.controlPlaneRef.kind == 'TalosControlPlane' ? ['RolledOut'] : [])).all(t,
    status.conditions.exists(c, c.type == t && c.status == 'True' && c.observedGeneration == metadata.generation)) &&
    !status.conditions.exists(c, c.type in ['RollingOut', 'ScalingUp', 'ScalingDown'] && c.status == 'True')
