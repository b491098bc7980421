// SPDX-License-Identifier: Apache-2.0

package version

// backportedField is a field or value form that a patch release added to an older minor than the generated tables show.
type backportedField struct {
	kind, field string
	release     Talos
}

func mustTalos(text string) Talos {
	talos, err := ParseTalos(text)
	if err != nil {
		panic(err)
	}

	return talos
}

// backport returns the patch release of talos' minor that a field was backported to, and whether talos is that new.
func backport(talos Talos, kind, pointer string) (release Talos, included bool) {
	for _, row := range talos.facts().backports {
		if row.kind == kind && contains(row.field, pointer) {
			return row.release, talos.Compare(row.release) >= 0
		}
	}

	return Talos{}, false
}

// WithBackports returns the earliest patch release, t or later, that has all fields backported to t's minor version.
func (t Talos) WithBackports() Talos {
	for _, row := range t.facts().backports {
		if row.release.Compare(t) > 0 {
			t = row.release
		}
	}

	return t
}
