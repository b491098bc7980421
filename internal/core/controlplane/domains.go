// SPDX-License-Identifier: Apache-2.0

package controlplane

import (
	"cmp"
	"slices"
)

// emptiestFailureDomain returns the failure domain for a new Machine, or "" if there is none. It picks the fewest
// up-to-date Machines, so that a rollout ends in balance, then the fewest Machines overall, then the first name.
func (p *planner) emptiestFailureDomain() string {
	if len(p.Cluster.FailureDomains) == 0 {
		return ""
	}

	all := map[string]int{}
	current := map[string]int{}

	for _, m := range p.live {
		all[m.FailureDomain]++

		if len(m.Differences) == 0 {
			current[m.FailureDomain]++
		}
	}

	domains := slices.Sorted(slices.Values(p.Cluster.FailureDomains))

	return slices.MinFunc(domains, func(a, b string) int {
		return cmp.Or(current[a]-current[b], all[a]-all[b])
	})
}

// oldestInFullestDomain returns the oldest Machine of the fullest failure domain. An unlisted domain counts as fullest.
func (p *planner) oldestInFullestDomain(among []*Machine) *Machine {
	all := map[string]int{}
	for _, m := range p.live {
		all[m.FailureDomain]++
	}

	weight := func(m *Machine) int {
		if len(p.Cluster.FailureDomains) > 0 && !slices.Contains(p.Cluster.FailureDomains, m.FailureDomain) {
			return len(p.live) + 1
		}

		return all[m.FailureDomain]
	}

	return slices.MinFunc(among, func(a, b *Machine) int { return cmp.Or(weight(b)-weight(a), oldest(a, b)) })
}
