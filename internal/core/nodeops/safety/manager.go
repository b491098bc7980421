// SPDX-License-Identifier: Apache-2.0

package safety

import "github.com/maesh-dev/ichor/internal/core/nodeops"

// Manager describes where Ichor's manager runs, and where else a pod could.
type Manager struct {
	// Node is empty unless the cluster is self-hosted. Pinned is true if the manager can run on no other.
	Node   string
	Pinned bool

	// SingleNode is true if the cluster has only one Node.
	SingleNode bool
}

// IsManagersOnlyHost reports whether no other node than the disrupted one can run the manager.
func (d Disruption) IsManagersOnlyHost() bool {
	return d.Manager.Pinned && d.Manager.Node == d.Request.Node
}

func (d Disruption) checkManager() nodeops.Blocker {
	if d.IsManagersOnlyHost() {
		return d.downtime("no other node can run Ichor's manager")
	}

	return nodeops.Blocker{}
}
