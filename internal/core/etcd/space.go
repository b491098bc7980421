// SPDX-License-Identifier: Apache-2.0

package etcd

import (
	"cmp"
	"slices"
)

// DefaultQuota is the limit of a database without the flag quota-backend-bytes.
const DefaultQuota = 2 << 30

// Database has the sizes of a member's database in bytes. etcd compares Size with Quota, and only defragmenting shrinks
// it to InUse. Quota is zero while it is unknown.
type Database struct{ Size, InUse, Quota int64 }

// Fills reports whether the database has at least a percentage of its quota.
func (d Database) Fills(percent int64) bool { return d.Quota > 0 && d.Size*100 >= d.Quota*percent }

// Frees reports whether defragmenting would free at least a percentage of the quota.
func (d Database) Frees(percent int64) bool {
	return d.Quota > 0 && (d.Size-d.InUse)*100 >= d.Quota*percent
}

// Full reports whether the alarm NOSPACE has stopped all writes, and no other alarm is raised.
func (c Cluster) Full() bool {
	return len(c.Alarms) > 0 && !slices.ContainsFunc(c.Alarms, func(alarm Alarm) bool { return alarm.Type != noSpace })
}

// Database returns a member's database. It is the zero value unless the member responds.
func (c Cluster) Database(m MemberState) Database {
	if view, responds := c.ownView(m); responds {
		return view.Database
	}

	return Database{}
}

// Following returns the voters that respond and follow the leader, with the leader last. It is empty unless the members agree.
func (c Cluster) Following() []MemberState {
	if !c.trusted().OK {
		return nil
	}

	following := slices.DeleteFunc(slices.Clone(c.Members), func(m MemberState) bool {
		view, responds := c.ownView(m)

		return m.Learner || !responds || view.Leader != c.Leader
	})

	rank := func(m MemberState) int {
		if m.ID == c.Leader {
			return 1
		}

		return 0
	}

	slices.SortStableFunc(following, func(a, b MemberState) int { return cmp.Compare(rank(a), rank(b)) })

	return following
}
