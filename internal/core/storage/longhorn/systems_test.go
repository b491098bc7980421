// SPDX-License-Identifier: Apache-2.0

package longhorn_test

import (
	"errors"
	"testing"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/checks"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/test/framework/check"
	"github.com/maesh-dev/ichor/test/framework/storagetest"
)

// withLocalVolumes returns the storage of a cluster that has Longhorn and local volumes.
func withLocalVolumes(state *longhorn.State, source storage.Source) storage.Cluster {
	tcp := &controlplanev1.TalosControlPlane{}
	tcp.Spec.NodeOperations.StorageChecks.Ceph = controlplanev1.StorageCheckIgnore

	return checks.Enforced(tcp).Cluster(checks.Inputs{Longhorn: state, Source: source})
}

// A deletion proceeds, or starts an eviction, only if every storage system agrees. Besides its Longhorn volumes, node a
// always has the local volume pv-db, which blocks its deletion unless that loss is accepted. volumeOn adds the detached
// volume "data" with a healthy replica on each listed node.
func TestWorstVerdictOfAllSystemsDecidesADeletion(t *testing.T) {
	const local = "claim default/db (volume pv-db): exists only on this node. Cordon the node"

	for name, test := range map[string]struct {
		given           given
		localVolumesErr error
		action          storage.DeletionAction
		message         string
	}{
		"Longhorn agrees":               {given: given{volumeOn("b c")}, action: storage.ActionWait, message: local},
		"an eviction would not help":    {given: given{volumeOn("a b")}, action: storage.ActionWait, message: "1 volume blocks node a: " + local},
		"both block":                    {given: given{volumeOn("a"), nodeDown("a")}, action: storage.ActionWait, message: "2 volumes block"},
		"strategy None is for Longhorn": {given: given{volumeOn("a"), strategy(bootstrapv1.StorageStrategyNone)}, action: storage.ActionWait, message: local},
		"only Longhorn's data is left":  {given: given{volumeOn("a b"), acceptLoss("pv-db")}, action: storage.ActionEvict, message: "must move"},
		"both agree":                    {given: given{volumeOn("b c"), acceptLoss("pv-db")}, action: storage.ActionAllowDrain, message: "was accepted"},
		"the machine is gone":           {given: given{volumeOn("a"), nodeDown("a"), func(c *cluster) { c.request.Gone = true }}, action: storage.ActionAllowDrain, message: "no longer exist"},
		"one is unknown":                {given: given{volumeOn("a b")}, localVolumesErr: errors.New("forbidden"), action: storage.ActionWait, message: "forbidden"},
	} {
		t.Run(name, func(t *testing.T) {
			c := test.given.build()
			volume, claim := storagetest.LocalVolume("db", "a")
			source := &storagetest.Source{Objects: []storagetest.Object{volume, claim}, Err: test.localVolumesErr}

			both := withLocalVolumes(c.state(), source)
			decision := both.PlanDeletions([]storage.Deletion{{Machine: "a", Request: c.request}}, nil)[0]
			check.EqualIn(t, name, test.action, decision.Action)
			check.Contains(t, decision.Message, test.message)
		})
	}
}

// A rebuild ends by itself. A deletion that waits for one must therefore have the reason StorageUnsafe, and not a
// reason that asks the user to act.
func TestDeletionDuringARebuildWaitsAsUnsafeAndNotAsBlocked(t *testing.T) {
	c := given{volumeOn("a b c"), attachedTo("b"), rebuildingOn("c"), strategy(bootstrapv1.StorageStrategyWaitHealthy)}.build()

	decision := c.state().Cluster().PlanDeletions([]storage.Deletion{{Machine: "a", Request: c.request}}, nil)[0]
	check.Equal(t, storage.ActionWait, decision.Action)
	check.Equal(t, controlplanev1.StorageUnsafeReason, decision.Reason)
}
