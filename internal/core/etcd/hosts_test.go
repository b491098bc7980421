// SPDX-License-Identifier: Apache-2.0

package etcd_test

import (
	"fmt"
	"slices"

	"github.com/maesh-dev/ichor/internal/core/etcd"
)

// healthyNodes returns a healthy control plane of cp1, cp2 and so on, with etcd members 1, 2 and so on, led by member 1.
func healthyNodes(n int) []etcd.Host {
	var members []etcd.Member
	for i := range n {
		members = append(members, member(i+1))
	}

	hosts := make([]etcd.Host, 0, n)
	for i := range n {
		hosts = append(hosts, host(i+1, members))
	}

	return hosts
}

func member(i int) etcd.Member {
	return etcd.Member{ID: etcd.MemberID(i), Name: fmt.Sprintf("cp%d", i), PeerURLs: []string{fmt.Sprintf("https://10.0.0.%d:2380", i)}}
}

func host(i int, members []etcd.Member) etcd.Host {
	name := fmt.Sprintf("cp%d", i)

	return etcd.Host{
		Name: name, NodeName: name,
		Addresses: []string{fmt.Sprintf("10.0.0.%d", i)},
		Recorded:  []etcd.MemberID{etcd.MemberID(i)},
		View: etcd.View{
			Answered: true, Data: etcd.DataPresent, Self: etcd.MemberID(i), Members: slices.Clone(members), Leader: 1, Applied: 1000,
		},
	}
}

// unreachable makes a node unreachable.
func unreachable(hosts []etcd.Host, names ...string) []etcd.Host {
	for i := range hosts {
		if slices.Contains(names, hosts[i].Name) {
			hosts[i].View = etcd.View{Problem: "connection refused"}
		}
	}

	return hosts
}

// withLeader makes all nodes report another etcd leader.
func withLeader(hosts []etcd.Host, leader etcd.MemberID) []etcd.Host {
	for i := range hosts {
		if hosts[i].View.Answered {
			hosts[i].View.Leader = leader
		}
	}

	return hosts
}

// withMember adds an etcd member to the list that every reachable node reports.
func withMember(hosts []etcd.Host, m etcd.Member) []etcd.Host {
	for i := range hosts {
		if view := &hosts[i].View; view.Answered && len(view.Members) > 0 {
			view.Members = append(slices.Clone(view.Members), m)
		}
	}

	return hosts
}

// edited applies a change to one control-plane host.
func edited(hosts []etcd.Host, name string, edit func(*etcd.Host)) []etcd.Host {
	for i := range hosts {
		if hosts[i].Name == name {
			edit(&hosts[i])
		}
	}

	return hosts
}
