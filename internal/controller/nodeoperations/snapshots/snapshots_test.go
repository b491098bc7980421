// SPDX-License-Identifier: Apache-2.0

package snapshots

import (
	"encoding/json"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
	"github.com/maesh-dev/ichor/test/framework/scopetest"
)

// The control plane requires an etcd snapshot before an upgrade, and its annotation records one that was taken for this
// upgrade's target. Check must not block the upgrade or take another.
func TestSnapshotCoversTheTalosUpgradeThatItWasTakenFor(t *testing.T) {
	g := NewWithT(t)
	f := scopetest.New()
	record := schedule.SnapshotRecord{}.With("name", scopetest.Now, string(nodeopstest.Upgrade.Goal))
	f.TCP.Spec.NodeOperations.EtcdSnapshot.Mode = controlplanev1.SnapshotBeforeUpgrade
	f.TCP.Annotations[controlplanev1.EtcdSnapshotAnnotation] = string(nodeopstest.Must(json.Marshal(record)))

	g.Expect(New(f.Scope, nil, "").Check(t.Context(), &nodeops.Machine{Assessment: nodeops.Assessment{Work: nodeopstest.Upgrade}})).To(BeZero(), "nothing blocks the upgrade")
}

// While the control plane's status has no Talos version, a snapshot gets the oldest one that the cluster's Machines
// report in their OS image. A Machine that reports none is ignored.
func TestTheMachinesSupplyTheTalosVersionOfASnapshot(t *testing.T) {
	g := NewWithT(t)
	f := scopetest.New()

	for name, image := range map[string]string{"a": "Talos (v1.14.1)", "b": "Talos (v1.13.9)", "c": ""} {
		machine := scopetest.NewMachine(name)
		machine.Status.NodeInfo = &corev1.NodeSystemInfo{OSImage: image}
		g.Expect(f.Client.Create(t.Context(), machine)).To(Succeed())
	}

	g.Expect(New(f.Scope, nil, "").reportedTalos(t.Context())).To(Equal("v1.13.9"))
}
