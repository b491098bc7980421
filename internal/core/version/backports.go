// SPDX-License-Identifier: Apache-2.0

package version

// backports lists the patch releases that added a field, or a form of its value, to a minor version older than the one in the generated
// tables. Source: the changes to pkg/machinery between the Talos tags v1.12.0 to v1.12.11 and v1.13.0 to v1.13.9.
var backports = []struct {
	kind, field string
	release     Talos
}{
	{"BondConfig", "/failOverMac", mustTalos("v1.12.2")},
	{"v1alpha1", "/machine/network/kubespan/filters/excludeAdvertisedNetworks", mustTalos("v1.12.4")},
	{"OOMConfig", "/strictCgroupClassOrdering", mustTalos("v1.12.9")},
	{"OOMConfig", "/strictCgroupClassOrdering", mustTalos("v1.13.4")},
	{"v1alpha1", "/*/*/extraArgs/*/*", mustTalos("v1.13.6")},
}

func mustTalos(text string) Talos {
	talos, err := ParseTalos(text)
	if err != nil {
		panic(err)
	}

	return talos
}

// backport returns the patch release of the same minor version that added the field, and whether talos includes that release.
func backport(talos Talos, kind, pointer string) (release Talos, included bool) {
	for _, row := range backports {
		if row.kind == kind && contains(row.field, pointer) && row.release.Contract() == talos.Contract() {
			return row.release, talos.Compare(row.release) >= 0
		}
	}

	return Talos{}, false
}

// WithBackports returns the first release of the contract's minor version that has every known backport.
func (c Contract) WithBackports() Talos {
	talos := c.Talos()

	for _, row := range backports {
		if row.release.Contract() == c && row.release.Compare(talos) > 0 {
			talos = row.release
		}
	}

	return talos
}
