// SPDX-License-Identifier: Apache-2.0

package bubble

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"

	. "github.com/onsi/gomega"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
	"github.com/maesh-dev/ichor/test/sim/longhornsim"
	"github.com/maesh-dev/ichor/test/sim/longhornsim/model"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// LonghornSim is a simulated Longhorn on all nodes.
type LonghornSim struct {
	*longhornsim.Sim

	c *Cluster
}

// EvictsReplicas is the shape of a cluster whose TalosStorage moves replicas away before a reboot.
var EvictsReplicas = Shape{Workers: 1, Prepare: func(c *Cluster) {
	storage := &bootstrapv1.TalosStorage{ObjectMeta: c.meta("longhorn")}
	storage.Spec.ClusterName = ClusterName
	storage.Spec.Preset = bootstrapv1.StoragePresetLonghornV1
	storage.Spec.Volume.Type = bootstrapv1.StorageVolumeDirectory
	storage.Spec.Reboot.Strategy = bootstrapv1.StorageStrategyEvict
	c.Create(storage)
}}

// schemalessCRDs are Longhorn's CRDs without their schemas, which take long to compile.
var schemalessCRDs = sync.OnceValue(func() []*apiextensionsv1.CustomResourceDefinition {
	crds := nodeopstest.Must(longhornsim.CRDs())

	for _, crd := range crds {
		for i := range crd.Spec.Versions {
			crd.Spec.Versions[i].Schema.OpenAPIV3Schema = &apiextensionsv1.JSONSchemaProps{Type: "object", XPreserveUnknownFields: new(true)}
		}
	}

	return crds
})

// InstallLonghorn creates an attached volume for each list of nodes. Each volume must end with all its replicas, and
// may never lack a readable copy unless it is MayBeOffline, or the cluster has only one node.
func (c *Cluster) InstallLonghorn(attachedTo string, volumes ...[]string) LonghornSim {
	admin := nodeopstest.Must(client.New(c.Network.adminConfig(), client.Options{Scheme: longhornsim.NewScheme()}))
	for _, crd := range schemalessCRDs() {
		Must(admin.Create(c.Ctx, crd.DeepCopy()))
	}

	sim := nodeopstest.Must(longhornsim.Start(c.Ctx, longhornsim.Options{
		Config: c.Network.adminConfig(), Machines: c.World, Manual: true, Workloads: true, NoWebhook: true, ExistingCRDs: true,
		Settings: c.LonghornSettings,
	}))

	for i, nodes := range volumes {
		Must(sim.Create(c.Ctx, longhornsim.NewVolume(fmt.Sprint("data-", i)).Size(256<<20, 64<<20).On(nodes...).AttachedTo(attachedTo)))
	}

	c.EachTick(func() { Must(sim.Settle(c.Ctx)) })
	c.T.Cleanup(func() {
		if len(c.World.Nodes()) > 1 {
			accepted := func(violation string) bool { return strings.Contains(violation, " volume "+c.MayBeOffline+" has no") }
			c.Expect(slices.DeleteFunc(sim.Violations(), accepted)).To(BeEmpty())
		}

		state := nodeopstest.Must(sim.State(context.WithoutCancel(c.Ctx)))
		for name, volume := range state.Volumes {
			c.Expect(state.UsableCopies(name)).To(HaveLen(volume.Spec.NumberOfReplicas), name)
		}

		c.Expect(sim.Stop()).To(Succeed())
	})
	c.RunFor(2 * Tick)

	return LonghornSim{sim, c}
}

// StallRebuilds stops or resumes all rebuilds.
func (l LonghornSim) StallRebuilds(stall bool) {
	Must(l.SetFaults(l.c.Ctx, func(f *model.Faults) { f.RebuildStalls["*"] = stall }))
}

// Forbid denies or allows the manager's requests for Longhorn's objects.
func (l LonghornSim) Forbid(forbidden bool) {
	l.c.Network.Reject(func(_ *talossim.Node, r *http.Request) int {
		if forbidden && strings.HasPrefix(r.URL.Path, "/apis/longhorn.io/") {
			return http.StatusForbidden
		}

		return 0
	})
}

// RemoveISCSI keeps longhorn-manager from starting after the node's next boot.
func (l LonghornSim) RemoveISCSI(node string, removed bool) {
	Must(l.SetFaults(l.c.Ctx, func(f *model.Faults) { f.NoISCSI[node] = removed }))
}

// EvictionHasEnded waits for convergence, and requires that the node accepts replicas again.
func (l LonghornSim) EvictionHasEnded(name string) {
	l.c.Converge()
	l.c.Expect(nodeopstest.Must(l.State(l.c.Ctx)).Nodes[name].Spec).To(And(HaveField("AllowScheduling", true), HaveField("EvictionRequested", false)))
}
