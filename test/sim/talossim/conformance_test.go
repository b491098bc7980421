// SPDX-License-Identifier: Apache-2.0

package talossim_test

import (
	"cmp"
	"context"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/api/machine"
	"github.com/siderolabs/talos/pkg/machinery/client"
	clientconfig "github.com/siderolabs/talos/pkg/machinery/client/config"
	machinetype "github.com/siderolabs/talos/pkg/machinery/config/machine"
	"github.com/siderolabs/talos/pkg/machinery/role"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// If these environment variables are set, the conformance cases that change nothing also run against a real node. It
// must be a Talos 1.14 control-plane node, with an admin talosconfig.
const (
	realTalosconfig = "ICHOR_CONFORMANCE_TALOSCONFIG"
	realNode        = "ICHOR_CONFORMANCE_NODE"
)

// wait is the timeout for every wait. A passing test never reaches it.
const wait = 2 * time.Minute

// claim is a conformance case: a behavior of a node and its source.
type claim struct {
	// behavior describes the behavior, and source cites Talos' documentation or code, or an experiment with its client.
	behavior string
	source   string

	// harmless is true if the case changes nothing, so that it can also run against a real node.
	harmless bool

	// options configures the node. The zero value is a bootstrapped control-plane node of the newest version.
	options subjectOptions

	check func(t *testing.T, s *subject)
}

// subjectOptions configures the node under test.
type subjectOptions struct {
	image       string
	worker      bool
	maintenance bool
	blank       bool
	// bare is true if etcd is not bootstrapped.
	bare bool
	// controlPlanes is the number of control-plane nodes in the cluster, if not one.
	controlPlanes int
	contract      string
	faults        talossim.Faults
	disks         []talossim.Disk
	// patches apply to the config that a worker first boots with.
	patches []string
}

// subject is the node under test.
type subject struct {
	*WithT

	ctx     context.Context
	cluster *talossim.Cluster
	world   *talossim.World
	nodes   []*talossim.Node
	node    *talossim.Node
	real    *clientconfig.Config
}

const (
	image112 = "ghcr.io/siderolabs/installer:v1.12.0"
	image113 = "ghcr.io/siderolabs/installer:v1.13.0"
	image114 = "ghcr.io/siderolabs/installer:v1.14.1"
	newer114 = "ghcr.io/siderolabs/installer:v1.14.2"
	newest   = "ghcr.io/siderolabs/installer:v1.14.3"
)

var clusters = struct {
	sync.Mutex

	byContract map[string]*talossim.Cluster
}{byContract: map[string]*talossim.Cluster{}}

// clusterOf returns the Cluster for a config contract. Its secrets are generated once and shared, because key
// generation dominates the test time.
func clusterOf(t *testing.T, contract string) *talossim.Cluster {
	t.Helper()
	clusters.Lock()
	defer clusters.Unlock()
	if clusters.byContract[contract] == nil {
		cluster, err := talossim.NewCluster("sim", "https://127.0.0.1:6443", contract, "v1.35.0")
		NewWithT(t).Expect(err).NotTo(HaveOccurred())
		clusters.byContract[contract] = cluster
	}
	return clusters.byContract[contract]
}

func newSubject(t *testing.T, options subjectOptions) *subject {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), wait)
	t.Cleanup(cancel)
	s := &subject{WithT: NewWithT(t), ctx: ctx, world: talossim.ForTest(t, talossim.Options{
		Schematics:    map[string][]string{schematic: {"siderolabs/iscsi-tools"}},
		MissingImages: []string{"ghcr.io/siderolabs/installer:v1.14.9"},
	})}
	options.image = cmp.Or(options.image, image114)
	options.contract = cmp.Or(options.contract, map[string]string{image112: "v1.12", image113: "v1.13"}[options.image], "v1.14")
	s.cluster = clusterOf(t, options.contract)

	planes := max(1, options.controlPlanes)
	if options.maintenance {
		planes = 0
	}
	for i := range planes {
		n := s.start(talossim.NodeOptions{Name: "cp" + string(rune('1'+i)), Image: options.image, Disks: options.disks}, s.config(machinetype.TypeControlPlane))
		s.nodes = append(s.nodes, n)
		if i == 0 && !options.bare {
			s.Expect(s.client(n, role.Admin).Bootstrap(ctx, &machine.BootstrapRequest{})).To(Succeed())
		}
	}
	switch {
	case options.worker:
		s.node = s.start(talossim.NodeOptions{Name: "w1", Image: options.image}, s.config(machinetype.TypeWorker, options.patches...))
	case options.maintenance:
		s.node = s.start(talossim.NodeOptions{Name: "m1", Image: options.image, Blank: options.blank, Disks: options.disks}, nil)
	default:
		s.node = s.nodes[0]
	}
	if !options.bare {
		for _, n := range s.nodes {
			s.Eventually(func() bool { return s.voter(n) }, wait, "5ms").Should(BeTrue(), "etcd on %s", n.Name())
		}
		if !options.maintenance {
			s.Eventually(func() bool { return ready(s) }, wait, "5ms").Should(BeTrue(), s.node.Name())
		}
	}
	s.node.SetFaults(options.faults)
	return s
}

func (s *subject) start(options talossim.NodeOptions, config []byte) *talossim.Node {
	n, err := s.world.Start(s.ctx, options, config)
	s.Expect(err).NotTo(HaveOccurred())
	return n
}

func (s *subject) config(machineType machinetype.Type, patches ...string) []byte {
	config, err := s.cluster.Config(machineType, patches...)
	s.Expect(err).NotTo(HaveOccurred())
	return config
}

// client returns Talos' own client for a node.
func (s *subject) client(n *talossim.Node, roles ...role.Role) *client.Client {
	if s.real != nil {
		return s.realClient(roles...)
	}
	c, err := s.cluster.Client(s.ctx, n, roles...)
	s.Expect(err).NotTo(HaveOccurred())
	context.AfterFunc(s.ctx, func() { _ = c.Close() })
	return c
}

// as returns a client with the given roles for the node under test.
func (s *subject) as(roles ...role.Role) *client.Client { return s.client(s.node, roles...) }

func (s *subject) maintenanceClient(n *talossim.Node) *client.Client {
	c, err := talossim.MaintenanceClient(s.ctx, n)
	s.Expect(err).NotTo(HaveOccurred())
	context.AfterFunc(s.ctx, func() { _ = c.Close() })
	return c
}

// realClient returns a client with the given roles, issued with the admin credentials.
func (s *subject) realClient(roles ...role.Role) *client.Client {
	config := s.real
	if len(roles) != 1 || roles[0] != role.Admin {
		admin, err := client.New(s.ctx, client.WithConfig(s.real), client.WithEndpoints(os.Getenv(realNode)))
		s.Expect(err).NotTo(HaveOccurred())
		response, err := admin.GenerateClientConfiguration(s.ctx, &machine.GenerateClientConfigurationRequest{
			Roles: role.MakeSet(roles...).Strings(), CrtTtl: durationpb.New(time.Hour),
		})
		s.Expect(err).NotTo(HaveOccurred())
		config, err = clientconfig.FromBytes(response.GetMessages()[0].GetTalosconfig())
		s.Expect(err).NotTo(HaveOccurred())
	}
	c, err := client.New(s.ctx, client.WithConfig(config), client.WithEndpoints(os.Getenv(realNode)))
	s.Expect(err).NotTo(HaveOccurred())
	context.AfterFunc(s.ctx, func() { _ = c.Close() })
	return c
}

// voter reports whether the node's etcd member is a running voter.
func (s *subject) voter(n *talossim.Node) bool {
	response, err := s.client(n, role.Reader).EtcdStatus(s.ctx)
	if err != nil {
		return false
	}
	return !response.GetMessages()[0].GetMemberStatus().GetIsLearner()
}

// Each conformance case describes one behavior of a Talos API call and cites its source. The simulator must show that
// behavior.
func TestSimulatorConformsToTalos(t *testing.T) {
	for call, claims := range conformance {
		for _, c := range claims {
			t.Run(call+"/"+strings.ReplaceAll(c.behavior, " ", "_"), func(t *testing.T) {
				t.Parallel()
				if c.source == "" {
					t.Fatal("a claim without a source")
				}
				c.check(t, newSubject(t, c.options))
			})
		}
	}
}

// The test is skipped unless the environment names a real node.
func TestRealNodePassesTheHarmlessConformanceCases(t *testing.T) {
	if os.Getenv(realTalosconfig) == "" || os.Getenv(realNode) == "" {
		t.Skipf("set %s and %s to test a real node", realTalosconfig, realNode)
	}
	talosconfig, err := clientconfig.Open(os.Getenv(realTalosconfig))
	if err != nil {
		t.Fatal(err)
	}
	for call, claims := range conformance {
		for _, c := range claims {
			if !c.harmless {
				continue
			}
			t.Run(call+"/"+strings.ReplaceAll(c.behavior, " ", "_"), func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), wait)
				t.Cleanup(cancel)
				c.check(t, &subject{WithT: NewWithT(t), ctx: ctx, real: talosconfig})
			})
		}
	}
}
