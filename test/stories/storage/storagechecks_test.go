// SPDX-License-Identifier: Apache-2.0

package storage_test

import (
	"errors"
	"regexp"
	"slices"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/consents"
	"github.com/maesh-dev/ichor/test/framework/bubble"
	"github.com/maesh-dev/ichor/test/framework/storagetest"
)

func warns(c *bubble.Cluster, pattern string) {
	c.T.Helper()
	c.RunUntil("the plan warns of "+pattern, func() bool { return slices.ContainsFunc(c.Plan().Warnings, regexp.MustCompile(pattern).MatchString) })
}

// With the check set to Warn, local volumes cause only a warning. By default they hold the deletion of their Machine,
// without taking the lease, until the user accepts the loss of that volume (w2) or declares its StorageClass disposable
// (w1).
func TestLocalVolumesWarnAndThenHoldDeletionsUntilTheirLossIsAccepted(t *testing.T) {
	bubble.TwoWorkers.Run(t, func(c *bubble.Cluster) {
		for _, node := range []string{"w1", "w2"} {
			volume, claim := storagetest.LocalVolume("db-"+node, node)
			bubble.Must(errors.Join(c.Kubernetes.Create(c.Ctx, volume), c.Kubernetes.Create(c.Ctx, claim)))
		}

		c.Configure(func(spec *controlplanev1.NodeOperationsSpec) {
			spec.StorageChecks.LocalVolumes = controlplanev1.StorageCheckWarn
		})
		warns(c, "default/db-w1, default/db-w2.*storageChecks.localVolumes to Enforce")

		c.Configure(func(spec *controlplanev1.NodeOperationsSpec) { spec.StorageChecks.LocalVolumes = "" })
		c.ProtectMachines(c.API)

		for _, node := range []string{"w1", "w2"} {
			c.DeleteMachine(node)
			reportsEvacuation(c, node, "False EvacuationBlocked: 1 volume .*claim default/db-"+node)
		}

		c.RestartManagerAfter(bubble.Tick)
		c.RunFor(time.Minute)
		c.Expect(c.Machines()).To(HaveLen(3))
		c.Expect(leaseEntries(c)).To(BeEmpty())
		c.Expect(c.Plan().Warnings).To(BeEmpty())
		c.Reports(controlplanev1.StorageEvacuationBlockedReason, "is being deleted", "claim default/db-w")
		c.Expect(c.Plan().Summary).To(And(HaveField("UpToDate", 1), HaveField("Total", 3)))

		c.Accept("w2", consents.DataLoss)
		c.RunUntil("w2 is gone", func() bool { return !exists(c, "w2") })
		c.Expect(exists(c, "w1")).To(BeTrue())

		c.Configure(func(spec *controlplanev1.NodeOperationsSpec) {
			spec.StorageChecks.DisposableStorageClasses = []string{"local-path"}
		})
		c.RunUntil("w1 is gone", func() bool { return !exists(c, "w1") })
	})
}

// Without a Rook operator pod, Ceph's state is unknown. By default that holds both the upgrade and the deletion of a
// node with an OSD. With the check set to Warn, both proceed with a warning.
func TestCephThatCannotBeAskedHoldsItsNodesOnlyIfEnforced(t *testing.T) {
	bubble.TwoWorkers.Run(t, func(c *bubble.Cluster) {
		for i, node := range []string{"w1", "w2"} {
			bubble.Must(c.Kubernetes.Create(c.Ctx, storagetest.OSD(i, node)[0]))
		}

		c.ProtectMachines(c.API)

		c.SetTalos("w1", bubble.TalosNext)
		c.Reports(controlplanev1.StorageUnsafeReason, "no pod of rook-ceph-operator is ready")
		c.DeleteMachine("w2")
		reportsEvacuation(c, "w2", "Unknown StorageUnknown: The state of Ceph")
		c.Expect(c.Cordoned("w1")).To(BeFalse())

		c.Configure(func(spec *controlplanev1.NodeOperationsSpec) {
			spec.StorageChecks.Ceph = controlplanev1.StorageCheckWarn
		})
		c.RunUntil("w2 is gone", func() bool { return !exists(c, "w2") })
		c.Upgraded("w1")
		warns(c, "Ceph in namespace rook-ceph.*storageChecks.ceph to Enforce")
	})
}

// Ichor cannot tell which nodes hold the replicas of a Mayastor volume. One such volume therefore blocks the upgrade of
// a worker before its drain, until the user sets pooledReboots to Allow.
func TestPooledVolumeHoldsAnUpgradeUntilTheRiskIsAccepted(t *testing.T) {
	bubble.TwoWorkers.Run(t, func(c *bubble.Cluster) {
		volume, claim := storagetest.LocalVolume("orders", "w2")
		volume.Spec.PersistentVolumeSource = corev1.PersistentVolumeSource{CSI: &corev1.CSIPersistentVolumeSource{Driver: "io.openebs.csi-mayastor"}}
		bubble.Must(errors.Join(c.Kubernetes.Create(c.Ctx, volume), c.Kubernetes.Create(c.Ctx, claim)))

		c.SetTalos("w1", bubble.TalosNext)
		c.Reports(controlplanev1.StorageBlockedReason, "claim default/orders", "docs/how-to/pooled-storage.md", "pooledReboots to Allow")
		c.RunFor(time.Minute)
		c.Expect(c.Cordoned("w1")).To(BeFalse())

		c.Configure(func(spec *controlplanev1.NodeOperationsSpec) {
			spec.StorageChecks.PooledReboots = controlplanev1.AllowPooledReboots
		})
		c.Upgraded("w1")
	})
}
