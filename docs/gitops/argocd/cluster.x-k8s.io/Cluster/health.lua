-- SPDX-License-Identifier: Apache-2.0
-- Health of a Cluster of cluster.x-k8s.io/v1beta2 for Argo CD. It replaces the built-in check, for all providers.
local heldElsewhere = (obj.metadata.annotations or {})["controlplane.ichor.maesh.dev/held-elsewhere"]
if obj.spec.paused and heldElsewhere ~= nil then
  return { status = "Degraded", message = heldElsewhere }
end
if obj.spec.paused then
  return { status = "Suspended", message = "spec.paused is set" }
end

local holds = {}
local rollout = nil
for _, condition in ipairs((obj.status or {}).conditions or {}) do
  holds[condition.type] = condition.status == "True" and condition.observedGeneration == obj.metadata.generation
  if condition.type == "RolledOut" and condition.observedGeneration == obj.metadata.generation then
    rollout = condition
  end
end

-- With a ClusterClass, Ichor copies this condition from the TalosControlPlane.
if rollout ~= nil and rollout.status ~= "True" then
  local health = { RolloutStopped = "Degraded", Paused = "Suspended" }
  return { status = health[rollout.reason] or "Progressing", message = rollout.message }
end

-- Without a ClusterClass, the control plane and the MachineDeployments are in Git, and report their own rollouts.
local done = holds.ControlPlaneAvailable
if obj.spec.topology ~= nil then
  done = holds.Available and holds.TopologyReconciled and not (holds.RollingOut or holds.ScalingUp or holds.ScalingDown)
  done = done and (holds.RolledOut or (obj.spec.controlPlaneRef or {}).kind ~= "TalosControlPlane")
end

if done then
  return { status = "Healthy", message = "" }
end
return { status = "Progressing", message = "Waiting for the Machines; see clusterctl describe cluster" }
