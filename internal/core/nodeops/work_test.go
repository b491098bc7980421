// SPDX-License-Identifier: Apache-2.0

package nodeops_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/test/framework/check"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
)

// A goal identifies the desired state for one kind of work. Here the config's goal is "new", and the upgrade's goal
// could not be determined, which must not cancel an upgrade.
func TestWorkIsSupersededOnlyIfTheDesiredStateOfItsKindIsKnownAndDiffers(t *testing.T) {
	a := nodeops.Assessment{Goals: map[nodeops.Kind]nodeops.Goal{nodeops.KindConfig: "new"}}

	check.EqualIn(t, "another goal", true, a.Supersedes(nodeops.KindConfig, "old"))
	check.EqualIn(t, "the same goal", false, a.Supersedes(nodeops.KindConfig, "new"))
	check.EqualIn(t, "an unknown goal", false, a.Supersedes(nodeops.KindUpgrade, "old"))
}

func TestControlPlaneWorkNeedsASnapshotForUpgradesAndASyncForManifests(t *testing.T) {
	type involves struct{ Snapshot, Sync, KubernetesCA bool }

	for name, test := range map[string]struct {
		work nodeops.Work
		want involves
	}{
		"a config change":      {work: nodeops.Work{Kind: nodeops.KindConfig}, want: involves{}},
		"a Talos upgrade":      {work: nodeopstest.Upgrade, want: involves{Snapshot: true}},
		"a Kubernetes upgrade": {work: nodeops.Work{Kind: nodeops.KindConfig, Component: "kubelet"}, want: involves{Snapshot: true}},
		"a manifest":           {work: nodeops.Work{Kind: nodeops.KindConfig, ExtraManifests: []string{"cni"}}, want: involves{Sync: true}},
		"a new Kubernetes CA":  {work: nodeops.Work{Kind: nodeops.KindConfig, Purpose: nodeops.PurposeRotateCA}, want: involves{KubernetesCA: true}}, // it restarts components
		"a new Talos CA":       {work: nodeops.Work{Kind: nodeops.KindConfig, Purpose: nodeops.PurposeRotateCA, Impact: nodeops.ImpactLight}, want: involves{}},
	} {
		t.Run(name, func(t *testing.T) {
			m := nodeops.Machine{ControlPlane: true, Assessment: nodeops.Assessment{Work: test.work}}

			check.EqualIn(t, name+" is pending", true, m.Work().Pending())
			check.EqualIn(t, name, test.want, involves{Snapshot: m.NeedsSnapshot(), Sync: m.Work().SyncsManifests(), KubernetesCA: m.Work().RotatesKubernetesCA()})
		})
	}
}

func TestRecoveryTakesLongerIfAnythingRestarts(t *testing.T) {
	timing := nodeops.Timing{TryTimeout: time.Minute, RestartTimeout: time.Hour}

	for impact, want := range map[nodeops.Impact]time.Duration{
		nodeops.ImpactLight: timing.TryTimeout, nodeops.ImpactNetwork: timing.TryTimeout, nodeops.ImpactRestart: timing.RestartTimeout, nodeops.ImpactReboot: timing.RestartTimeout,
	} {
		t.Run(fmt.Sprint(impact), func(t *testing.T) {
			check.EqualIn(t, fmt.Sprint("impact ", impact), want, timing.RecoveryTime(nodeops.Work{Impact: impact}))
		})
	}
}
