-- SPDX-License-Identifier: Apache-2.0
-- Health of a TalosHost for Argo CD. A spare host may be off. One that a Machine needs holds up its control plane or MachineDeployment.
return { status = "Healthy", message = (obj.status or {}).phase or "Not probed yet" }
