-- SPDX-License-Identifier: Apache-2.0
-- Health of a Cluster of cluster.x-k8s.io/v1beta2 for Argo CD. It replaces the built-in check, for all providers.
if obj.spec.paused then
  return { status = "Suspended", message = "spec.paused is set" }
end

local holds = {}
for _, condition in ipairs((obj.status or {}).conditions or {}) do
  holds[condition.type] = condition.status == "True" and condition.observedGeneration == obj.metadata.generation
end

-- Without a ClusterClass, the control plane and the MachineDeployments are in Git, and report their own rollouts.
local done = holds.ControlPlaneAvailable
if obj.spec.topology ~= nil then
  done = holds.Available and holds.TopologyReconciled and not (holds.RollingOut or holds.ScalingUp or holds.ScalingDown)
end

if done then
  return { status = "Healthy", message = "" }
end
return { status = "Progressing", message = "Waiting for the Machines; see clusterctl describe cluster" }
