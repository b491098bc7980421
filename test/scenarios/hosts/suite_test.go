// SPDX-License-Identifier: Apache-2.0

package hosts_test

import (
	"context"
	"fmt"
	"testing"

	. "github.com/onsi/gomega"
	"k8s.io/client-go/rest"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	clusterctlv1 "sigs.k8s.io/cluster-api/cmd/clusterctl/api/v1alpha3"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/schematic"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/site"
	"github.com/maesh-dev/ichor/test/framework/stage"
	"github.com/maesh-dev/ichor/test/framework/tier"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/infrastructure/machines"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const (
	cluster = scenario.Cluster

	available    = infrastructurev1.HostAvailable
	provisioning = infrastructurev1.HostProvisioning
	provisioned  = infrastructurev1.HostProvisioned
	retained     = infrastructurev1.HostRetained
)

var (
	suite *scenario.Suite

	longhornSchematic = schematic.ID(&bootstrapv1.Schematic{Extensions: storage.Extensions()})
)

func TestMain(m *testing.M) {
	tier.PreferVirtual()
	scenario.Main(m, &suite, stage.Options{Hosts: true, Machines: machines.Options{Schematics: map[string][]string{longhornSchematic: storage.Extensions()}}})
}

// lab is a scenario with simulated bare-metal hosts.
type lab struct {
	*site.Site

	endpoint string

	// nodes holds the simulated machines by the names of their TalosHosts.
	nodes map[string]*talossim.Node
}

func newLab(t *testing.T, fidelity infrav1.Fidelity) *lab {
	t.Helper()

	l := &lab{Site: site.New(t, suite), nodes: map[string]*talossim.Node{}}
	l.endpoint = l.Simulate(fidelity)

	// Remove the hosts when the test ends, because later scenarios reuse their addresses.
	home := l.Site // A self-hosted cluster replaces it.
	t.Cleanup(func() { forgetHosts(home) })
	t.Cleanup(home.LogFailure) // while the hosts still exist

	return l
}

func forgetHosts(s *site.Site) {
	s.ForceDelete(infrastructurev1.GroupVersion.WithKind(infrastructurev1.TalosHostKind))
	s.Expect(client.IgnoreNotFound(s.Client.Delete(context.WithoutCancel(s.Ctx), s.Cluster()))).To(Succeed())
}

// startManagersIn turns a workload cluster into a management cluster until the test ends.
func (l *lab) startManagersIn(config *rest.Config) *stage.Stage {
	itself, err := stage.Start(context.WithoutCancel(l.Ctx), stage.Options{Farm: suite.Farm, Hosts: true, Existing: config})
	l.Expect(err).NotTo(HaveOccurred())
	l.T.Cleanup(func() { l.Expect(itself.Stop()).To(Succeed()) })

	return itself
}

// boot starts the machines that `clusterctl ichor init` names c-ROLE-1, c-ROLE-2 and so on, and returns their addresses.
func (l *lab) boot(role string, count int, disks ...talossim.Disk) string {
	var nodes []*talossim.Node

	for i := range count {
		name := fmt.Sprintf("%s-%s-%d", cluster, role, i+1)
		l.nodes[name] = l.Boot(talossim.NodeOptions{Name: name, Disks: disks})
		nodes = append(nodes, l.nodes[name])
	}

	return site.Addresses(nodes...)
}

// create runs `clusterctl ichor init`, applies the manifests and waits for the cluster.
func (l *lab) create(controlPlanes, workers int, flags ...string) {
	l.T.Helper()

	flags = append(flags, "--endpoint", l.endpoint, "--control-plane", l.boot("cp", controlPlanes), "--worker", l.boot("worker", workers))
	l.Apply(l.Init(flags...))
	l.Settled(controlPlanes)
	l.UpToDate(controlPlanes + workers)
}

// addHost boots a machine and creates its TalosHost.
func (l *lab) addHost(name string, change ...func(*infrastructurev1.TalosHostSpec)) {
	l.nodes[name] = l.Boot(talossim.NodeOptions{Name: name})
	host := builder.Host(name, l.nodes[name].Address())

	for _, each := range change {
		each(&host.Spec)
	}

	l.Create(builder.These{host})
}

// bareCluster returns a Cluster without a control-plane provider. Its control-plane Machines boot, and nothing
// bootstraps them. It has a SimCluster, because Cluster API requires a control plane or an infrastructure object.
func bareCluster() *builder.ClusterBuilder {
	return builder.Cluster(cluster).Light().Config(func(spec *bootstrapv1.TalosClusterConfigSpec) {
		spec.Talos.Version = site.BootTalos
		spec.Talos.Installer.Platform = "metal"
	})
}

// keepHostsPoweredOn lets the hosts outlive a bareCluster, as real hosts do. Deleting a SimCluster powers off all
// machines on its network, unless it is marked as moved.
func (l *lab) keepHostsPoweredOn() {
	l.Annotate(&infrav1.SimCluster{}, cluster, clusterctlv1.DeleteForMoveAnnotation, "")
}

func machineOn(hosts builder.Hosts, name string) *builder.MachineBuilder {
	return builder.ControlPlaneMachine(cluster, name).On(hosts).Config(func(spec *bootstrapv1.TalosConfigSpec) { spec.Install.Disk = "/dev/vda" })
}

func (l *lab) editHost(name string, change func(*infrastructurev1.TalosHost)) {
	host := &infrastructurev1.TalosHost{}
	l.Patch(host, name, func() { change(host) })
}

func (l *lab) scaleWorkers(replicas int32) {
	workers := &clusterv1.MachineDeployment{}
	l.Patch(workers, cluster+"-workers", func() { workers.Spec.Replicas = &replicas })
}

// removeWorker scales the workers down to replicas, and returns the Machine that was on the host.
func (l *lab) removeWorker(host string, replicas int32) string {
	name := l.MachineOn(host)
	machine := &clusterv1.Machine{}

	l.Annotate(machine, name, clusterv1.DeleteMachineAnnotation, "")
	l.scaleWorkers(replicas)

	return name
}

// untouched checks that a machine has received neither a config nor a reset.
func (l *lab) untouched(names ...string) {
	l.T.Helper()

	for _, name := range names {
		l.Expect(l.nodes[name].CallCount("ApplyConfiguration")+l.nodes[name].CallCount("Reset")).To(BeZero(), name)
	}
}
