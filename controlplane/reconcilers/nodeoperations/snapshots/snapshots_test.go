// SPDX-License-Identifier: Apache-2.0

package snapshots

import (
	"encoding/json"
	"testing"

	. "github.com/onsi/gomega"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
	"github.com/maesh-dev/ichor/test/framework/scopetest"
)

func TestSnapshotCoversTheTalosUpgradeThatItWasTakenFor(t *testing.T) {
	g, f := NewWithT(t), scopetest.New()
	record := schedule.SnapshotRecord{}.With("name", scopetest.Now, nodeopstest.Upgrade.Goal)
	f.TCP.Spec.NodeOperations.EtcdSnapshot.Mode = controlplanev1.SnapshotBeforeUpgrade
	f.TCP.Annotations[controlplanev1.EtcdSnapshotAnnotation] = string(nodeopstest.Must(json.Marshal(record)))

	g.Expect(New(f.Scope, nil, "").Check(t.Context(), &nodeops.Machine{Assessment: nodeops.Assessment{Work: nodeopstest.Upgrade}})).To(BeZero(), "nothing blocks the upgrade")
}
