// SPDX-License-Identifier: Apache-2.0

package etcd

import "github.com/maesh-dev/ichor/internal/core/lists"

// MayReboot reports whether a machine may be rebooted. Every other member must be a healthy voter, even where quorum
// would tolerate a second failure. The health of the machine's own member does not matter. The only member gives the
// reason LastMember, also when it is down.
func (c Cluster) MayReboot(host string) Verdict {
	if len(c.hosts) == 1 && len(c.Members) <= 1 {
		return no(LastMember, "Machine %s runs the only etcd member", host)
	}

	if verdict := c.trusted(); !verdict.OK {
		return verdict
	}

	var own MemberID
	if members := c.MembersOf(host); len(members) > 0 {
		own = members[0].ID
	}

	if joining := c.joining(own); joining != "" {
		return no(MembersChanging, "etcd member %s is still joining", joining)
	}

	if len(c.Alarms) > 0 {
		return no(AlarmRaised, "%s", c.alarms())
	}

	if lists.Count(c.Members, func(m MemberState) bool { return m.ID != own && !m.Healthy() }) > 0 {
		return no(QuorumAtRisk, "all other etcd members must be healthy: %s", c.describeUnhealthy(own))
	}

	if c.healthyExcept(own) < Quorum(c.Voters()) {
		return no(QuorumAtRisk, "etcd has %d voting members and would lose quorum; scale the control plane to 3", c.Voters())
	}

	return Verdict{OK: true, Reason: OK}
}
