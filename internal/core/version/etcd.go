// SPDX-License-Identifier: Apache-2.0

package version

import "fmt"

// EtcdOf returns the default etcd minor version of a Talos release: "3.6", or "3.7" since Talos 1.14. It returns "" for the
// zero value.
func EtcdOf(talos Talos) string {
	switch {
	case talos.IsZero():
		return ""
	case !talos.Contract().AtLeast(14):
		return "3.6"
	default:
		return "3.7"
	}
}

// CheckEtcd returns an error if etcd 3.<minor> would not start with the flags that Talos sets. Talos 1.14 uses flags added
// in etcd 3.6, and earlier releases use flags removed in etcd 3.7.
func CheckEtcd(talos Talos, minor int) error {
	switch own := EtcdOf(talos); {
	case own == "3.7" && minor < 6:
		return fmt.Errorf("is etcd 3.%d, which does not start with the flags that Talos %s passes: omit image, or use etcd 3.6 or 3.7", minor, talos)
	case own == "3.6" && minor > 6:
		return fmt.Errorf("is etcd 3.%d, which does not start with the flags that Talos %s passes: omit image, or use etcd 3.6", minor, talos)
	default:
		return nil
	}
}

// CheckEtcdUpgrade returns an error if the etcd of one Talos release must not be upgraded to that of the next minor version. etcd 3.7
// requires 3.6.11 on all members, and Talos v1.13.0 has 3.6.9. Source: https://etcd.io/docs/v3.7/upgrades/upgrade_3_7/.
func CheckEtcdUpgrade(from, to Talos) error {
	if from.Minor() != 13 || from.version.Patch > 0 || to.Minor() < 14 {
		return nil
	}

	return fmt.Errorf("the etcd of Talos %s is older than 3.6.11, which the etcd 3.7 of Talos %s requires of all members; "+
		"first upgrade the control plane to a later patch release of v1.13", from, to)
}
