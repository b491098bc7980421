// SPDX-License-Identifier: Apache-2.0

//go:build integration

package cli

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	. "github.com/onsi/gomega"
	machineryconfig "github.com/siderolabs/talos/pkg/machinery/config"
	"github.com/siderolabs/talos/pkg/machinery/config/configloader"
	"github.com/siderolabs/talos/pkg/machinery/config/configpatcher"
	"github.com/siderolabs/talos/pkg/machinery/config/container"
	"github.com/siderolabs/talos/pkg/machinery/config/encoder"
	"github.com/siderolabs/talos/pkg/machinery/config/types/v1alpha1"
	"github.com/siderolabs/talos/pkg/machinery/config/validation"

	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/version"
	"github.com/maesh-dev/ichor/test/framework/tier"
)

// plantedCredential is in every patch of plantings. It does not look random, so only its place gives it away.
const plantedCredential = "planted-credential"

var plantings = []string{
	`machine: {env: {API_TOKEN: %s}}`,
	`machine: {registries: {config: {planted.example.com: {auth: {username: puller, password: %s}}}}}`,
	`machine: {files: [{op: create, path: /var/etc/agent.conf, permissions: 0o600, content: "[agent]\npassword = %s\n"}]}`,
	`machine: {files: [{op: create, path: /var/etc/netrc, permissions: 0o600, content: "machine example.com login me password %s\n"}]}`,
	`machine: {pods: [{apiVersion: v1, kind: Pod, metadata: {name: agent}, spec: {containers: [{name: a, image: a, args: [--token=%s]}]}}]}`,
	`cluster: {extraManifestHeaders: {Authorization: %s}}`,
	`cluster: {inlineManifests: [{name: planted, contents: "{apiVersion: v1, kind: Secret, metadata: {name: s}, stringData: {a: %s}}"}]}`,
	`{apiVersion: v1alpha1, kind: KubeInlineManifestConfig, name: values, manifest: "{apiVersion: v1, kind: ConfigMap, metadata: {name: c}, data: {apiKey: %s}}"}`,
	`{apiVersion: v1alpha1, kind: ExtensionServiceConfig, name: tailscale, environment: [TS_AUTHKEY=%s, TS_ROUTES=198.51.100.0/24]}`,
	`{apiVersion: v1alpha1, kind: RegistryAuthConfig, name: other.example.com, username: puller, password: %s}`,
}

// move is a setting that Talos 1.14 has as legacy fields and as documents.
type move struct{ fields, kinds []string }

var moves = []move{
	{[]string{"/cluster/discovery"}, []string{"DiscoveryServiceConfig"}},
	{[]string{"/cluster/id", "/cluster/secret"}, []string{"DiscoveryIdentityConfig"}},
	{[]string{"/cluster/ca"}, []string{"KubeAPIServerCAConfig"}},
	{[]string{"/cluster/aggregatorCA"}, []string{"KubeAggregatorCAConfig"}},
	{[]string{"/cluster/serviceAccount"}, []string{"KubeServiceAccountConfig"}},
	{[]string{"/cluster/secretboxEncryptionSecret", "/cluster/aescbcEncryptionSecret"}, []string{"KubeEtcdEncryptionConfig"}},
	{[]string{"/cluster/clusterName", "/cluster/controlPlane"}, []string{"KubeClusterConfig"}},
	{[]string{"/cluster/network"}, []string{"KubeNetworkConfig", "KubeFlannelCNIConfig"}},
	{[]string{"/cluster/proxy"}, []string{"KubeProxyConfig"}},
	{[]string{"/cluster/scheduler"}, []string{"KubeSchedulerConfig"}},
	{[]string{"/cluster/controllerManager"}, []string{"KubeControllerManagerConfig"}},
	{[]string{"/cluster/apiServer"}, []string{
		"KubeAPIServerConfig", "KubeAdmissionControlConfig", "KubeAuditPolicyConfig", "KubeAuthenticationConfig", "KubeAuthorizerConfig",
	}},
	{[]string{"/machine/kubelet"}, []string{"KubeletConfig"}},
	{[]string{"/machine/install"}, []string{"UnattendedInstallConfig"}},
	{[]string{"/machine/features/kubePrism"}, []string{"KubePrismConfig"}},
}

// onMetal is the mode in which Talos validates the generated configs.
type onMetal struct{}

func (onMetal) String() string        { return "metal" }
func (onMetal) RequiresInstall() bool { return true }
func (onMetal) InContainer() bool     { return false }

// generated is a cluster whose configs Talos accepts.
type generated struct {
	*adoption

	random *rand.Rand
	talos  version.Talos
	names  []string
	nodes  map[string]machineryconfig.Provider

	// history is printed if the test fails.
	history []string
}

func generate(t *testing.T, seed int) *generated {
	t.Helper()

	// Every other cluster runs Talos 1.14, which has the most documents and the mixed layouts.
	random := rand.New(rand.NewPCG(uint64(seed), 0))
	contract := seed % 15
	minor := max(contract, 12+random.IntN(2), 14*(seed%2))

	c := &generated{adoption: newAdoption(t, contract), random: random, nodes: map[string]machineryconfig.Provider{}}
	c.Installer = fmt.Sprintf(pick(random, "ghcr.io/siderolabs/installer:v1.%d.1", "registry.example.com/talos:v1.%d.1"), minor)
	c.names = slices.Concat([]string{"cp1", "cp2", "cp3"}[:pick(random, 1, 1, 3)], []string{"worker1", "worker2", "worker3"}[:random.IntN(4)])

	var err error

	c.talos, err = version.ParseTalos(fmt.Sprintf("v1.%d.1", minor))
	c.Expect(err).NotTo(HaveOccurred())

	moved := slices.DeleteFunc(slices.Clone(moves), func(move) bool { return minor < 14 || seed%4 == 3 || random.IntN(2) > 0 })

	for _, name := range c.names {
		own := contract
		if name == "worker3" {
			own = random.IntN(minor + 1)
		}

		c.nodes[name] = c.mixed(name, own, moved)
		c.history = append(c.history, fmt.Sprintf("%s has contract 1.%d, and moves %v", name, own, moved))
	}

	for range 3 {
		c.patch(example{"a planting", fmt.Sprintf(pick(random, plantings...), plantedCredential)})
	}

	for range 12 {
		c.patch(pick(random, talosExamples()...))
	}

	return c
}

func pick[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

func (c *generated) stock(name string, contract int) machineryconfig.Provider {
	c.Contract = &machineryconfig.VersionContract{Major: 1, Minor: contract}

	// talosctl of either age puts its one key into the field of its contract.
	if secrets := c.Bundle.Secrets; contract < 3 && secrets.AESCBCEncryptionSecret == "" && strings.HasPrefix(name, "cp") {
		secrets.AESCBCEncryptionSecret = secrets.SecretboxEncryptionSecret
	}

	encoded, err := c.Config(strings.HasPrefix(name, "cp"))
	c.Expect(err).NotTo(HaveOccurred())

	return c.load(encoded)
}

// mixed returns a stock config in which settings have moved to documents, as far as Talos accepts that.
func (c *generated) mixed(name string, contract int, moved []move) machineryconfig.Provider {
	if len(moved) == 0 {
		return c.stock(name, contract)
	}

	result := c.stock(name, min(contract, 13))
	modern := c.stock(name, 14).Documents()

	for _, each := range moved {
		legacy := merge.New(result.Clone())

		for _, field := range each.fields {
			_, err := legacy.Delete(merge.ID{Kind: merge.LegacyKind}, field, nil)
			c.Expect(err).NotTo(HaveOccurred())
		}

		documents := legacy.Documents()

		for _, document := range modern {
			if slices.Contains(each.kinds, document.Kind()) {
				documents = append(documents, document)
			}
		}

		if provider, err := container.New(documents...); err == nil && c.accepts(provider) == nil {
			result = provider
		}
	}

	return result
}

// patch applies an example to some nodes, where Talos accepts the result. Networks and versions are those of the whole cluster.
func (c *generated) patch(e example) {
	if _, err := configpatcher.LoadPatches([]string{e.patch}); err != nil {
		return
	}

	clusterWide := strings.HasPrefix(e.location, "/cluster") || strings.HasPrefix(e.location, "Kube") || c.random.IntN(2) == 0
	patched := map[string]machineryconfig.Provider{}

	for _, name := range c.names {
		if !clusterWide && c.random.IntN(2) == 0 {
			continue
		}

		if provider, ok := c.patched(name, e); ok {
			patched[name] = provider
		}
	}

	for name, provider := range patched {
		c.nodes[name] = provider
		c.history = append(c.history, name+" has an example of "+e.location)
	}
}

// patched returns what talosctl makes of a node's config and an example, and whether the node can run it.
func (c *generated) patched(name string, e example) (machineryconfig.Provider, bool) {
	loaded, err := configpatcher.LoadPatches([]string{e.patch})
	if err != nil {
		return nil, false
	}

	output, err := configpatcher.Apply(configpatcher.WithConfig(c.nodes[name]), loaded)
	if err != nil {
		return nil, false
	}

	provider, err := output.Config()

	return provider, err == nil && c.accepts(provider) == nil && c.staysInCluster(name, provider)
}

// staysInCluster rejects what no healthy cluster has: nodes that disagree on versions or networks, or that share a hostname.
func (c *generated) staysInCluster(name string, patched machineryconfig.Provider) bool {
	facts := func(p machineryconfig.Provider) string {
		network := p.K8sNetworkConfig()

		return fmt.Sprint(p.K8sKubeletConfig().Image(), network.PodCIDRs(), network.ServiceCIDRs(), network.DNSDomain())
	}

	named := func(p machineryconfig.Provider) bool {
		return p.NetworkHostnameConfig() != nil && p.NetworkHostnameConfig().Hostname() != ""
	}

	return facts(patched) == facts(c.nodes[name]) && (!named(patched) || name == "cp1")
}

// accepts applies Talos' validation, and the table of what older releases cannot decode.
func (c *generated) accepts(provider machineryconfig.Provider) error {
	for _, document := range provider.Documents() {
		kind := document.Kind()
		pointers := []string{}
		if merge.IDOf(document).Kind == merge.LegacyKind {
			kind = v1alpha1.Version
		}

		for _, leaf := range merge.LeavesOf(document) {
			pointers = append(pointers, leaf.Pointer)
		}

		if err := version.CheckDocument(c.talos, kind, pointers...); err != nil {
			return err
		}
	}

	_, err := provider.ValidateAsClient(onMetal{}, validation.WithLocal())

	return err
}

// write stores the configs as a node returns them after talosctl has encoded them, with or without its comments.
func (c *generated) write() (flags []string) {
	comments := pick(c.random, encoder.CommentsAll, encoder.CommentsDisabled)

	for i, name := range c.names {
		fresh, err := container.New(c.nodes[name].Clone().Documents()...)
		c.Expect(err).NotTo(HaveOccurred())

		encoded, err := fresh.EncodeBytes(encoder.WithComments(comments))
		c.Expect(err).NotTo(HaveOccurred())
		c.Expect(os.WriteFile(filepath.Join(c.configs, name+".yaml"), encoded, 0o600)).To(Succeed())

		flags = append(flags, fmt.Sprintf("--address=%s.yaml=198.18.0.%d", name, i+1))
	}

	// A node reports its version, whatever an example has made of its installer image.
	return append(flags, "--talos-version="+c.talos.String())
}

func (a *adoption) load(encoded []byte) machineryconfig.Provider {
	provider, err := configloader.NewFromBytes(encoded)
	a.Expect(err).NotTo(HaveOccurred())

	return provider
}

// laterPatchTakesEffectOrIsReported adds an example to the adopted folder in the earliest layer, and compares each
// config with the one that talosctl would make of the node's.
func (c *generated) laterPatchTakesEffectOrIsReported(e example) {
	expected := map[string]machineryconfig.Provider{}

	for _, name := range c.names {
		patched, ok := c.patched(name, e)
		if !ok {
			return
		}

		expected[name] = patched
	}

	root := filepath.Dir(c.folder)
	input, patch := filepath.Join(root, "example.yaml"), filepath.Join(root, "added.yaml")
	c.Expect(os.WriteFile(input, []byte(e.patch), 0o600)).To(Succeed())

	// An example with a credential, or one that the schema rejects, is reported here.
	code, converted, _ := runCLI("convert", "-f", input, "--name", "added", "--no-render")
	if code != 0 {
		return
	}

	c.Expect(os.WriteFile(patch, []byte(strings.Replace(converted, "\nspec:\n", "\nspec:\n  clusterName: lab\n", 1)), 0o600)).To(Succeed())

	preview := sync.OnceValue(func() string {
		return outputOf("diff", "--from", c.folder, "--from", c.secrets, "-f", c.folder, "-f", c.secrets, "-f", patch)
	})

	for name, rendered := range c.render(patch) {
		if rendered.err != nil {
			c.Expect(preview()).To(ContainSubstring("error"), "%s: %v", e.patch, rendered.err)

			continue
		}

		// talosctl appends a new document, whereas Ichor puts it before those of later layers. The node's own must keep their order.
		changes := slices.DeleteFunc(c.diff(expected[name], rendered.config), isReordered)
		c.Expect(c.diff(c.nodes[name], rendered.config)).NotTo(ContainElement(Satisfy(isReordered)), "with %s", e.patch)

		if !changes.OnlyInstallerImage() {
			c.Expect(preview()).To(MatchRegexp("TalosConfigPatch added.* has no effect"), "%s differs at %v with %s", name, changes.Effective().Paths(), e.patch)
		}
	}
}

func (c *generated) diff(from machineryconfig.Provider, to []byte) configchange.Changes {
	encoded, err := from.EncodeBytes(encoder.WithComments(encoder.CommentsDisabled))
	c.Expect(err).NotTo(HaveOccurred())

	return configchange.Diff(c.parse(encoded), c.parse(to), c.talos, configchange.Node{})
}

func isReordered(change configchange.Change) bool { return change.Type == configchange.Reordered }

// Each seed generates a cluster's machine configs with random settings, including Talos' documented examples. adopt
// must accept them, keep credentials out of its output and manifests, and write manifests that validate and render the
// same configs. A patch added afterward must take effect or be reported.
func TestGeneratedClustersAreAdoptedWithoutFlags(t *testing.T) {
	t.Parallel()

	NewWithT(t).Expect(len(talosExamples())).To(BeNumerically(">", 90))

	for seed := range tier.Pick(30, 500) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()

			c := generate(t, seed)
			t.Log("\n" + strings.Join(c.history, "\n"))

			code, output := c.adopt(c.write()...)
			c.Expect(code).To(BeZero(), output)
			c.Expect(output + c.allFiles()).NotTo(Or(ContainSubstring(plantedCredential), ContainSubstring(c.Bundle.Secrets.BootstrapToken)))

			c.hasOnlyRecordedFindings()
			c.rendersItsConfigs()

			for range 2 {
				c.laterPatchTakesEffectOrIsReported(pick(c.random, talosExamples()...))
			}
		})
	}
}
