// SPDX-License-Identifier: Apache-2.0

package main

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/blang/semver/v4"
	. "github.com/onsi/gomega"
)

const root = "../../../"

// The generated table of feature gates must match the source of the pinned Kubernetes release. In that minor's column,
// every stated lock or removal must be true, and every gate that the release locks must be listed.
func TestTheTableAgreesWithTheKubernetesThatWeBuild(t *testing.T) {
	t.Parallel()

	const pinned, remedy = root + "test/tools/kubernetes", "run make update-feature-gates"

	g := NewWithT(t)

	var kubernetes module

	g.Expect(goJSON(pinned, &kubernetes, "mod", "download", "-json", kubernetesModule)).To(Succeed())

	release, err := readRelease(pinned, kubernetesModule)
	g.Expect(err).NotTo(HaveOccurred())

	data, err := os.ReadFile(root + tablePath)
	g.Expect(err).NotTo(HaveOccurred())

	rows := map[string][]string{}

	for line := range strings.Lines(string(data)) {
		if cells := strings.Fields(line); cells[0] != "#" {
			rows[cells[0]] = cells[1:]
		}
	}

	column := slices.Index(rows["GATE"], fmt.Sprintf("1.%d", semver.MustParse(kubernetes.Version[1:]).Minor))
	g.Expect(column).NotTo(Equal(-1), "no column for %s: %s", kubernetes.Version, remedy)
	delete(rows, "GATE")

	claims := map[string]string{}

	for name, states := range rows {
		if claims[name] = states[column]; claims[name] != noClaim {
			g.Expect(claims[name]).To(Equal(release.state(name)), "%s: %s", name, remedy)
		}
	}

	for name, state := range release {
		g.Expect(cmp.Or(claims[name], noClaim)).To(Equal(state), "%s: %s", name, remedy)
	}
}

// The table states that a feature gate is locked to a value, or removed, only if that holds in every patch release of
// the minor. Otherwise the cell is "-" (noClaim), and a gate with no such statement has no row. The input lists each
// Kubernetes minor with the gates of its releases; the first only shows which gates once existed.
func TestAClaimHoldsForEveryReleaseOfItsMinor(t *testing.T) {
	t.Parallel()

	NewWithT(t).Expect(table([]minor{
		{29, []gates{{"Old": "true", "Open": noClaim}}},
		{30, []gates{{"Open": noClaim}, {"Open": noClaim, "Backport": noClaim}}},
		{31, []gates{{"Open": "true", "New": "false"}, {"Open": noClaim, "New": "false", "Backport": noClaim}}},
		{32, []gates{{"Open": noClaim, "Old": noClaim}}},
	})).To(Equal(`GATE     1.30    1.31    1.32
Backport -       -       removed
New      -       false   removed
Old      removed removed -
`))
}

// In Kubernetes 1.34, a gate counts as locked only if its latest spec up to that version locks it unconditionally. A
// lock that was lifted, comes later or depends on the compatibility version does not count.
func TestALockCountsOnlyOnceItAppliesToEveryComponent(t *testing.T) {
	t.Parallel()

	locked := spec{Version: "1.33", Default: true, LockToDefault: true}
	s := source{names: map[string]string{"Identifier": "Name"}, specs: map[string][]spec{
		"Identifier":  {locked},
		"Unlocked":    {locked, {Version: "1.34"}},
		"Announced":   {{Version: "1.33"}, {Version: "1.35", LockToDefault: true}},
		"Conditional": {{Version: "1.34"}, {Version: "1.34", LockToDefault: true, MinCompatibilityVersion: "1.34"}},
	}}

	NewWithT(t).Expect(s.at(34)).To(Equal(gates{"Name": "true", "Unlocked": noClaim, "Announced": noClaim, "Conditional": noClaim}))
}
