// SPDX-License-Identifier: Apache-2.0

package hosts

import infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"

// foreignRival does not name the host, which belongs to another tenant.
const foreignRival = "a TalosHost that another namespace has in use"

// Rival describes another host with the same address if that keeps a host from being used, and otherwise returns "".
// One of another namespace does so only from its claim until it is available again. A claim is stored before anything
// is sent, so of two tenants that claim one machine, the later one always sees the other's.
func Rival(host, other *infrastructurev1.TalosHost) string {
	record, err := RecordOf(other)

	switch {
	case other.UID == host.UID:
		return ""
	case other.Namespace == host.Namespace:
		return "TalosHost " + other.Namespace + "/" + other.Name
	case err != nil || record.Phase != infrastructurev1.HostAvailable:
		return foreignRival
	default:
		return ""
	}
}

func (s Snapshot) duplicateRemedy() string {
	if s.Duplicate == foreignRival {
		return "correct its address, or have that host released"
	}

	return "correct or delete one of them"
}
