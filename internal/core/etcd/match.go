// SPDX-License-Identifier: Apache-2.0

package etcd

import (
	"cmp"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"
)

// match assigns each member to the machine with the strongest evidence. A tie between machines counts as weak evidence.
func (c *Cluster) match(hosts []Host) {
	for i := range c.Members {
		m := &c.Members[i]
		e := gather(m.Member, hosts)

		m.Host, m.Evidence, m.Candidates = e.strongest(m.Name == "")
		m.Left = m.Evidence == ByRecord && c.host(m.Host).denies(m.Member)
		m.Pending = m.Evidence == ByNameAndAddress && m.Name == "" && c.host(m.Host).empty()
	}
}

// claimants lists the machines that match a member, usually one.
type claimants struct {
	first  string
	others []string
}

func (c *claimants) add(name string) {
	if c.first == "" {
		c.first = name
	} else {
		c.others = append(c.others, name)
	}
}

func (c *claimants) none() bool { return c.first == "" }

func (c *claimants) one() bool { return c.first != "" && len(c.others) == 0 }

// evidence holds a member's matching machines for each kind of evidence.
type evidence struct{ self, record, address, name claimants }

// gather collects the machines that match a member by their own report, by Ichor's record, by address and by name.
func gather(m Member, hosts []Host) evidence {
	var (
		e      evidence
		denied claimants
		buffer [4]netip.Addr
	)

	addresses := appendPeers(buffer[:0], m.PeerURLs)

	for i := range hosts {
		h := &hosts[i]
		denies := h.denies(m)

		if h.View.Answered && h.View.Self == m.ID {
			e.self.add(h.Name)
		}

		switch recorded := slices.Contains(h.Recorded, m.ID); {
		case recorded && denies:
			denied.add(h.Name)
		case recorded:
			e.record.add(h.Name)
		}

		if denies {
			continue // the node's report outranks a name or a possibly reused address
		}

		if h.hasAddress(addresses) {
			e.address.add(h.Name)
		}

		if h.named(m) {
			e.name.add(h.Name)
		}
	}

	// A record that the node contradicts counts only if no other machine has recorded the member.
	if e.record.none() {
		e.record = denied
	}

	return e
}

func (h *Host) hasAddress(addresses []netip.Addr) bool {
	for _, text := range h.Addresses {
		if address, err := netip.ParseAddr(text); err == nil && slices.Contains(addresses, address.Unmap()) {
			return true
		}
	}

	return false
}

// empty reports whether the node confirmed that it has no etcd data.
func (h *Host) empty() bool { return h.View.Answered && h.View.Self == 0 && h.View.Data == DataAbsent }

func (h *Host) named(m Member) bool {
	return m.Name != "" && (strings.EqualFold(h.Name, m.Name) || strings.EqualFold(h.NodeName, m.Name))
}

// denies reports whether the node's own report rules out the member, regardless of name and address: it runs a
// different member, or has no data although the member has started. An unstarted member is not ruled out, because etcd
// adds a member before it has data. Neither is a learner with the node's name, which may have started after the query.
func (h *Host) denies(m Member) bool {
	switch {
	case !h.View.Answered:
		return false
	case h.View.Self != 0:
		return h.View.Self != m.ID
	default:
		return h.empty() && m.Name != "" && (!m.Learner || !h.named(m))
	}
}

// strongest returns the best matching machine, the evidence, and all candidates if that is weak. Strong evidence for
// several machines counts as weak: it can block a removal but not justify one. An unstarted member has no name.
func (e *evidence) strongest(unstarted bool) (string, Evidence, []string) {
	switch {
	case e.self.one():
		return e.self.first, BySelf, nil
	case !e.self.none():
		return weakMatch(e.self)
	case e.record.one():
		return e.record.first, ByRecord, nil
	case !e.record.none():
		return weakMatch(e.record)
	case e.address.one() && (unstarted || (e.name.one() && e.name.first == e.address.first)):
		return e.address.first, ByNameAndAddress, nil
	default:
		return weakMatch(e.address, e.name)
	}
}

// weakMatch returns the first of the machines, the evidence ByNameOrAddress and all their names, or NoEvidence for
// none.
func weakMatch(all ...claimants) (string, Evidence, []string) {
	var candidates []string

	for _, each := range all {
		if !each.none() {
			candidates = append(append(candidates, each.first), each.others...)
		}
	}

	if len(candidates) == 0 {
		return "", NoEvidence, nil
	}

	first := candidates[0]
	slices.Sort(candidates)

	return first, ByNameOrAddress, slices.Compact(candidates)
}

// PeerAddresses returns the canonical IP addresses of peer URLs, skipping host names.
func PeerAddresses(peerURLs []string) []string {
	return xslices.Map(appendPeers(nil, peerURLs), netip.Addr.String)
}

func appendPeers(to []netip.Addr, peerURLs []string) []netip.Addr {
	for _, peer := range peerURLs {
		if address, ok := peerAddress(peer); ok {
			to = append(to, address.Unmap())
		}
	}

	return to
}

func peerAddress(peer string) (netip.Addr, bool) {
	// Fast path for scheme://ip:port.
	if _, rest, ok := strings.Cut(peer, "://"); ok {
		if address, err := netip.ParseAddrPort(rest); err == nil {
			return address.Addr(), true
		}
	}

	parsed, err := url.Parse(peer)
	if err != nil {
		return netip.Addr{}, false
	}

	address, err := netip.ParseAddr(parsed.Hostname())

	return address, err == nil
}

func (c *Cluster) collectAlarms(hosts []Host) {
	for i := range hosts {
		view := &hosts[i].View
		if _, isMember := c.Member(view.Self); !view.Answered || !isMember {
			continue
		}

		for _, alarm := range view.Alarms {
			if !slices.Contains(c.Alarms, alarm) {
				c.Alarms = append(c.Alarms, alarm)
			}
		}
	}

	slices.SortFunc(c.Alarms, func(a, b Alarm) int { return cmp.Or(cmp.Compare(a.Member, b.Member), strings.Compare(a.Type, b.Type)) })
}

func (c *Cluster) evaluateHealth() {
	var highestApplied uint64

	for _, m := range c.Members {
		if view, ok := c.ownView(m); ok {
			highestApplied = max(highestApplied, view.Applied)
		}
	}

	for i := range c.Members {
		c.Members[i].Problem = c.problem(c.Members[i], highestApplied)
	}
}

// ownView returns the report of the node that runs the member, and false if no node reports running it now.
func (c *Cluster) ownView(m MemberState) (*View, bool) {
	if m.Evidence != BySelf {
		return nil, false
	}

	return &c.host(m.Host).View, true
}

// problem explains why a member is unhealthy. The message is stable while the cause persists.
func (c *Cluster) problem(m MemberState, highestApplied uint64) string {
	var alarms []string

	for _, alarm := range c.Alarms {
		if alarm.Member == m.ID {
			alarms = append(alarms, "the alarm "+c.Explain(alarm))
		}
	}

	if len(alarms) > 0 {
		return "has " + strings.Join(alarms, " and ")
	}

	view, ok := c.ownView(m)

	switch {
	case m.Name == "":
		return c.unstarted(m)
	case !ok:
		return c.whyUnreported(m)
	case view.Leader == 0:
		return "has no leader"
	case c.Leader != 0 && view.Leader != c.Leader:
		return "follows a different leader than the quorum"
	case len(view.Errors) > 0 && len(c.Alarms) == 0:
		return "reports: " + view.Errors[0]
	case highestApplied-view.Applied > maxLag:
		return fmt.Sprintf("is more than %d entries behind", maxLag)
	default:
		return ""
	}
}

// unstarted describes an unstarted member, with its node's reason if known.
func (c *Cluster) unstarted(m MemberState) string {
	if h := c.host(m.Host); m.Evidence >= ByNameAndAddress && h != nil && h.View.Problem != "" {
		return "has not started: " + h.View.Problem
	}

	return "has not started"
}

// whyUnreported explains why the member's own node does not report it.
func (c *Cluster) whyUnreported(m MemberState) string {
	h := c.host(m.Host)

	switch {
	case m.Evidence < ByNameAndAddress || h == nil:
		return "cannot be matched to a Machine"
	case m.Left && h.View.Self != 0:
		return "is stale: its node now runs a different member"
	case m.Left:
		return "has lost its data"
	case !h.View.Answered && h.View.Problem != "":
		return "is on a node that reports no etcd status: " + h.View.Problem
	case !h.View.Answered:
		return "is on a node that reports no etcd status"
	case h.View.Problem != "":
		return "is not running: " + h.View.Problem
	default:
		return "is not running on its node"
	}
}
