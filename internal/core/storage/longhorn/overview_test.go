// SPDX-License-Identifier: Apache-2.0

package longhorn_test

import (
	"fmt"
	"testing"

	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/test/framework/check"
)

func TestOverviewReportsTheHealthOfEachVolume(t *testing.T) {
	for name, test := range map[string]struct {
		given given
		want  string
	}{
		"healthy":      {given{data("a b c"), attached("a")}, "Healthy 3/3 [{a Healthy} {b Healthy} {c Healthy}]"},
		"failed":       {given{data("a b"), failed("b")}, "Degraded 1/2 [{a Healthy} {b Failed}]"},
		"rebuilding":   {given{data("a b"), attached("a"), rebuilding("b")}, "Degraded 1/2 [{a Healthy} {b Rebuilding}]"},
		"node down":    {given{data("a b"), down("b")}, "Degraded 1/2 [{a Healthy} {b Unavailable}]"},
		"too few":      {given{data("a"), wants(2)}, "Degraded 1/2 [{a Healthy}]"},
		"faulted":      {given{data("a"), failed("a"), robustness("faulted")}, "Faulted 0/1 [{a Failed}]"},
		"never used":   {given{data("a"), empty("a")}, "Empty 0/1 [{a Empty}]"},
		"failed shard": {given{sharded("a b c", 1), shardFailed("c")}, "Degraded 2/3 [{a Healthy} {b Healthy} {c Failed}]"},
	} {
		v := test.given.build().state().Overview().Volumes[0]
		check.EqualIn(t, name, test.want, fmt.Sprintf("%s %d/%d %v", v.Health, v.Healthy, v.Wanted, v.Replicas))
	}
}

func TestOverviewReportsTheStateAndReplicasOfEachNode(t *testing.T) {
	got := given{data("a b"), cordoned("a"), down("b"), evicting("c")}.build().state().Overview().Nodes
	want := []longhorn.NodeOverview{{Name: "a", Ready: true, Cordoned: true, Replicas: 1}, {Name: "b", Replicas: 1}, {Name: "c", Ready: true, Evicting: true}}

	check.Equal(t, want, got)
}
