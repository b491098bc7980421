-- SPDX-License-Identifier: Apache-2.0
-- Health of a TalosControlPlane for Argo CD. It covers the Talos version and the config of all nodes, workers included.
local status = obj.status or {}
local plan = status.plan or {}

if plan.reason == "HeldElsewhere" then
  return { status = "Degraded", message = plan.message or "" }
end
if plan.reason == "Paused" then
  return { status = "Suspended", message = plan.message or "" }
end

local health = { RolledOut = "Healthy", RolloutStopped = "Degraded" }
for _, condition in ipairs(status.conditions or {}) do
  if condition.type == "RolledOut" and condition.observedGeneration == obj.metadata.generation then
    return { status = health[condition.reason] or "Progressing", message = condition.message }
  end
end

return { status = "Progressing", message = "Waiting for the manager to see the change" }
