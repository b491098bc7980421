-- SPDX-License-Identifier: Apache-2.0
-- Health of a MachineDeployment of cluster.x-k8s.io/v1beta2 for Argo CD. It replaces the built-in check, for all providers.
if obj.spec.paused then
  return { status = "Suspended", message = "spec.paused is set" }
end

local status = obj.status or {}
if status.observedGeneration ~= obj.metadata.generation then
  return { status = "Progressing", message = "Waiting for Cluster API to see the change" }
end

for _, counter in ipairs({ "replicas", "upToDateReplicas", "readyReplicas" }) do
  if (status[counter] or 0) ~= obj.spec.replicas then
    return { status = "Progressing", message = "Waiting for status." .. counter .. " to match spec.replicas" }
  end
end

-- Right after an edit, Cluster API still counts the old Machines as up to date.
local version = obj.spec.template.spec.version
for _, running in ipairs(status.versions or {}) do
  if version ~= nil and running.version ~= version then
    return { status = "Progressing", message = "Machines still run Kubernetes " .. running.version }
  end
end

return { status = "Healthy", message = "" }
