// SPDX-License-Identifier: Apache-2.0

package adopt_test

import (
	"testing"

	. "github.com/onsi/gomega"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/generate/adopt"
	"github.com/maesh-dev/ichor/internal/cli/load/admission"
	"github.com/maesh-dev/ichor/internal/core/hosts"
	"github.com/maesh-dev/ichor/internal/core/schematic"
	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
	"github.com/maesh-dev/ichor/test/framework/talosctl"
)

func newCluster(g Gomega, minor int, installer string) *talosctl.Cluster {
	cluster, err := talosctl.New("lab", "https://192.0.2.10:6443", minor)
	g.Expect(err).NotTo(HaveOccurred())

	cluster.Disk = "/dev/sda"
	cluster.Installer = installer

	return cluster
}

func newNode(g Gomega, cluster *talosctl.Cluster, name, pool string, patches ...string) adopt.Node {
	config, err := cluster.Config(pool == "", patches...)
	g.Expect(err).NotTo(HaveOccurred())

	return adopt.Node{Source: name, Name: name, Pool: pool, Config: config}
}

// An adopted node reports its Image Factory schematic. Its content goes into the manifests (writtenOut) only if the
// image is from the public factory and no kernel argument holds a credential. Otherwise only its ID is written, with a
// note.
func TestSchematicContentIsWrittenOnlyIfPublicAndFreeOfCredentials(t *testing.T) {
	t.Parallel()

	for name, tc := range map[string]struct {
		registry, argument string
		writtenOut         bool
	}{
		"plain arguments":    {"factory.talos.dev", "console=ttyS0,115200", true},
		"a token":            {"factory.talos.dev", "talos.environment=TS_AUTHKEY=hunter2", false},
		"a token in a URL":   {"factory.talos.dev", "talos.config=https://example.com/config?token=hunter2", false},
		"a private registry": {"factory.example.com", "console=ttyS0,115200", false},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			content := bootstrapv1.Schematic{ExtraKernelArgs: []string{tc.argument}}
			id := schematic.ID(&content)

			node := newNode(g, newCluster(g, 13, tc.registry+"/metal-installer/"+id+":v1.13.9"), "cp", "")
			node.Reported = hosts.Node{Version: "v1.13.9", Platform: "metal", SchematicID: id, SchematicYAML: string(schematic.Canonical(&content))}

			model, err := adopt.Analyze([]adopt.Node{node}, adopt.Options{Name: "lab", NodeLabel: "node"})
			g.Expect(err).NotTo(HaveOccurred())

			if talos := model.ClusterConfig.Spec.Talos; tc.writtenOut {
				g.Expect(talos.Schematic).To(Equal(content), name)
			} else {
				g.Expect(talos).To(And(HaveField("SchematicID", id), HaveField("Schematic", BeZero())), name)
				g.Expect(model.Notes).To(ConsistOf(And(ContainSubstring("only its ID"), Not(ContainSubstring("hunter2")))), name)
			}
		})
	}
}

// Worker w is the only node of the pool "storage", so comparing nodes cannot show which of its settings are its own.
// Its Longhorn settings go to the shared patches, but its static address (198.18.0.5) and hostname must not, or new
// Machines would get them too.
func TestAddressAndHostnameOfAPoolsOnlyNodeStayOutOfSharedPatches(t *testing.T) {
	t.Parallel()

	for _, minor := range []int{11, 13} {
		g := NewWithT(t)
		cluster := newCluster(g, minor, "ghcr.io/siderolabs/installer:v1.13.9")

		nodes := []adopt.Node{newNode(g, cluster, "cp", ""), newNode(g, cluster, "w", "storage", cluster.Customized("fixed-name", 4, false)...)}

		model, err := adopt.Analyze(nodes, adopt.Options{Name: "lab", NodeLabel: "node", FromTemplates: true})
		g.Expect(err).NotTo(HaveOccurred())

		g.Expect(yamlsyntax.MarshalAll(model.Shared...)).To(And(ContainSubstring("longhorn"), Not(ContainSubstring("198.18.0.5")), Not(ContainSubstring("fixed-name"))))
		g.Expect(yamlsyntax.MarshalAll(model.Members[1].Objects...)).To(And(ContainSubstring("198.18.0.5"), ContainSubstring("fixed-name")))
		g.Expect(model.Notes).To(ContainElement(ContainSubstring("new Machines do not get them")))
	}
}

// The cluster's endpoint is the only node's own address. Ichor normally does not dial that address for the Talos API,
// so adopt must list it in talosAPI.endpoints. VerifiedFolder checks that the node's config stays the same.
func TestNodeWhoseAddressIsTheEndpointIsAdoptedWithoutAChange(t *testing.T) {
	t.Parallel()

	g := NewWithT(t)
	node := newNode(g, newCluster(g, 13, "ghcr.io/siderolabs/installer:v1.13.9"), "cp", "")
	node.Address = "192.0.2.10"

	model, err := adopt.Analyze([]adopt.Node{node}, adopt.Options{Name: "lab", Namespace: "default", NodeLabel: infrastructurev1.HostLabel})
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(model.VerifiedFolder(nil, admission.Embedded())).Error().NotTo(HaveOccurred())
	g.Expect(model.ClusterConfig.Spec.TalosAPI.Endpoints).To(ConsistOf(node.Address))
}
