// SPDX-License-Identifier: Apache-2.0

package scenario

import (
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/longhornsim"
	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
	"github.com/maesh-dev/ichor/test/sim/longhornsim/model"
)

// Longhorn is a simulated Longhorn in the workload cluster.
type Longhorn struct {
	*longhornsim.Sim

	s *Scenario
}

// StartLonghorn starts Longhorn with settings, and waits until each of the nodes has a Longhorn disk. The caller stops it.
func (s *Scenario) StartLonghorn(settings map[string]string, nodes ...string) *Longhorn {
	s.t.Helper()

	l := &Longhorn{s: s}
	config := s.WorkloadConfig()

	// Retry, because the endpoint of a cluster that has just started can still drop connections.
	s.Eventually(func() (err error) {
		l.Sim, err = longhornsim.Start(s.Ctx, longhornsim.Options{Config: config, Machines: s.World(), Pace: model.Pace{RebuildBytes: 1 << 30}, Settings: settings})

		return err
	}).Should(Succeed())

	for _, name := range nodes {
		s.Eventually(l.Node).WithArguments(name).Should(HaveField("Status.DiskStatus", HaveLen(1)))
	}

	return l
}

// Node reads a Longhorn node.
func (l *Longhorn) Node(name string) (*lh.Node, error) {
	node := &lh.Node{}

	return node, l.Client().Get(l.s.Ctx, client.ObjectKey{Namespace: l.Namespace(), Name: name}, node)
}

// StallRebuilds stops or resumes all rebuilds.
func (l *Longhorn) StallRebuilds(stall bool) {
	l.s.Expect(l.SetFaults(l.s.Ctx, func(f *model.Faults) { f.RebuildStalls["*"] = stall })).To(Succeed())
}

// LonghornStorage returns the TalosStorage longhorn, which keeps the Cluster's volumes in a directory.
func LonghornStorage() *bootstrapv1.TalosStorage {
	object := &bootstrapv1.TalosStorage{ObjectMeta: metav1.ObjectMeta{Name: "longhorn"}}
	object.Spec.ClusterName = Cluster
	object.Spec.Preset = bootstrapv1.StoragePresetLonghornV1
	object.Spec.Volume.Type = bootstrapv1.StorageVolumeDirectory

	return object
}
