// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/siderolabs/talos/pkg/machinery/config/config"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
)

const (
	noFsyncFlag     = "unsafe-no-fsync"
	quorumCheckFlag = "strict-reconfig-check"
)

var errAdvertised = errors.New("would make every etcd member with this patch advertise the same address, so they could not reach each other: " +
	"choose among each machine's own addresses with cluster.etcd.advertisedSubnets")

// checkUnsafeEtcdFlag rejects flags that can lose committed data, let a membership change break quorum, or stop etcd
// from starting on every Talos version.
func checkUnsafeEtcdFlag(flag string, values []string) error {
	is := func(value string) bool { return slices.Contains(values, value) }

	switch {
	case slices.Contains(managedBefore114, flag):
		return errManagedEtcdFlag
	case flag == noFsyncFlag && !is("false"):
		return withRule(DataLoss, errors.New("can lose committed etcd writes, and with them the cluster, when a machine stops: remove it"))
	case flag == quorumCheckFlag && !is("true"):
		return withRule(DataLoss, errors.New("allows membership changes that break etcd quorum: remove it"))
	case flag == "pre-vote" && !is("true"):
		return withRule(RiskyFlag, errors.New("allows a partitioned member to disrupt the cluster when it reconnects: remove it"))
	case flag == "initial-advertise-peer-urls", flag == "advertise-client-urls":
		return errAdvertised
	}

	return nil
}

// etcd's timing defaults and limit in milliseconds, and the minimum ratio of election timeout to heartbeat interval.
const (
	etcdHeartbeat   = 100
	etcdElection    = 1000
	etcdLongest     = 50000
	etcdElectionMin = 5
)

// invalidEtcdTiming finds combinations of heartbeat interval and election timeout that stop etcd from starting.
func invalidEtcdTiming(documents []config.Document) []Finding {
	milliseconds := func(flag string, fallback uint64) uint64 {
		number, err := strconv.ParseUint(lastValue(documents, etcdComponent, flag), 10, 63)
		if err != nil {
			return fallback
		}

		return number
	}

	heartbeat := milliseconds("heartbeat-interval", etcdHeartbeat)
	election := milliseconds("election-timeout", etcdElection)
	if election >= etcdElectionMin*heartbeat && election <= etcdLongest && heartbeat > 0 {
		return nil
	}

	flag := "election-timeout"
	if _, set := etcdArgsOf(documents)[flag]; !set {
		flag = "heartbeat-interval"
	}

	return []Finding{{
		Document: legacyID, Field: "/cluster/etcd/extraArgs/" + flag,
		Err: fmt.Errorf("etcd would not start: its election-timeout (%d ms) must be at least %d times its heartbeat-interval (%d ms), and at most %d",
			election, etcdElectionMin, heartbeat, etcdLongest),
	}}
}

// rejectedEtcdFlag reports whether checkUnsafeEtcdFlag rejects the flag whatever its value.
func rejectedEtcdFlag(flag string, values []string) bool {
	err := checkUnsafeEtcdFlag(flag, values)

	return errors.Is(err, errManagedEtcdFlag) || errors.Is(err, errAdvertised)
}

func etcdArgsOf(documents []config.Document) map[string][]string {
	return etcdComponent.legacy(merge.Legacy(documents)).ToMap()
}

func etcdImageOf(documents []config.Document) string {
	_, cluster := merge.Legacy(documents)

	return orEmpty(cluster.EtcdConfig).ContainerImage
}
