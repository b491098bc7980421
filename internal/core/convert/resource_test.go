// SPDX-License-Identifier: Apache-2.0

package convert_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/config/machine"
	"sigs.k8s.io/yaml"

	"github.com/maesh-dev/ichor/internal/core/convert"
	"github.com/maesh-dev/ichor/internal/core/version"
)

const resourceType = "MachineConfigs.config.talos.dev"

func resourceHead(node, id string) string {
	return fmt.Sprintf("node: %s\nmetadata:\n    namespace: config\n    type: %s\n    id: %s\nspec:", node, resourceType, id)
}

func indented(text string) string {
	return "\n    " + strings.ReplaceAll(strings.TrimSuffix(text, "\n"), "\n", "\n    ") + "\n"
}

func blockResource(node, id, config string) string {
	return resourceHead(node, id) + " |" + indented(config)
}

func quotedResource(node, id, config string) string {
	return resourceHead(node, id) + " " + strconv.Quote(config) + "\n"
}

func jsonResource(node, id, config string) string {
	data, err := json.MarshalIndent(map[string]any{"node": node, "metadata": map[string]string{"type": resourceType, "id": id}, "spec": config}, "", "    ")
	if err != nil {
		panic(err)
	}

	return string(data) + "\n"
}

// dumpForms are the output formats in which users can dump Talos resources.
var dumpForms = []struct {
	print                  func(node, id, config string) string
	before, between, after string
}{
	{blockResource, "", "---\n", ""},
	{blockResource, "", "", ""},
	{quotedResource, "", "---\n", ""},
	{jsonResource, "", "", ""},
	{jsonResource, "[", ",", "]"},
}

// Whatever its format and order, a dump of Talos resources converts to the selected node's active config. Each seed
// dumps one to three nodes, each with an active config (ID v1alpha1) and one for the next boot (ID persistent). The
// configs differ only in a random install disk.
func TestDumpYieldsTheActiveConfigOfTheSelectedNode(t *testing.T) {
	t.Parallel()

	for seed := range uint64(40) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			g := NewWithT(t)
			random := rand.New(rand.NewPCG(seed, 0)) //nolint:gosec // reproducible input

			form := dumpForms[random.IntN(len(dumpForms))]
			contract := version.Supported()[random.IntN(len(version.Supported()))]
			config := func() string {
				return completeConfig(t, contract, machine.TypeWorker, []string{"/dev/sda", "/dev/sdb"}[random.IntN(2)])
			}

			var (
				printed, active []string
				staged          []bool
			)

			for i := range 1 + random.IntN(3) {
				node := fmt.Sprint("n", i)
				running := config()
				saved := config()
				printed = append(printed, form.print(node, "v1alpha1", running), form.print(node, "persistent", saved))
				active = append(active, running)
				staged = append(staged, saved != running)
			}

			random.Shuffle(len(printed), func(i, j int) { printed[i], printed[j] = printed[j], printed[i] })
			dump := documents(form.before + strings.Join(printed, form.between) + form.after)
			selection := options()

			// Without a selected node, the conversion succeeds only if all active configs are equal.
			_, err := convert.Convert(dump, selection)
			if same := strings.Repeat(active[0], len(active)) == strings.Join(active, ""); same {
				g.Expect(err).NotTo(HaveOccurred())
			} else {
				g.Expect(err).To(MatchError(MatchRegexp(`^a\.yaml:\d+: .*different configs for the nodes n0.*n1.*--node$`)))
			}

			// With a selected node, it yields that node's active config, and warns if another config is staged.
			chosen := random.IntN(len(active))
			selection.Node = fmt.Sprint("n", chosen)

			got, err := convert.Convert(dump, selection)
			g.Expect(err).NotTo(HaveOccurred())
			g.Expect(got.Patch).To(BeComparableTo(mustConvert(t, active[chosen]).Patch))
			g.Expect(len(got.Warnings) > 0).To(Equal(staged[chosen]))
		})
	}
}

// A dump from `talosctl get machineconfig` converts to the same patch as the plain config inside it, in each form that
// a dump can have. note is a pattern for a note that the user must get about that form.
func TestMachineConfigResourceDumpsInEveryFormatYieldTheSamePatch(t *testing.T) {
	t.Parallel()
	g := NewWithT(t)

	oldest, err := version.ParseContract("v1.7")
	g.Expect(err).NotTo(HaveOccurred())

	config := completeConfig(t, oldest, machine.TypeWorker, "/dev/sda")
	want := mustConvert(t, config).Patch.Spec
	asMap := resourceHead("n0", "v1alpha1") + indented(config)

	asJSON, err := yaml.YAMLToJSON([]byte(asMap))
	g.Expect(err).NotTo(HaveOccurred())

	for name, tc := range map[string]struct{ dump, note string }{
		"map":             {asMap, "only the first document"},
		"map in JSON":     {string(asJSON), "only the first document"},
		"only persistent": {blockResource("n0", "persistent", config), "complete machine config"},
		"no node":         {blockResource("", "v1alpha1", config), "complete machine config"},
		"equal nodes":     {blockResource("n0", "v1alpha1", config) + blockResource("n1", "v1alpha1", config), "n0.*n1 have the same config"},
		"extracted specs": {config + "---\n" + config, "is repeated here"},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)

			got := mustConvert(t, tc.dump)
			g.Expect(got.Patch.Spec.Documents).To(BeComparableTo(want.Documents), name)
			g.Expect(got.Patch.Spec.Deletions).To(ConsistOf(want.Deletions), name) // JSON sorts the keys
			g.Expect(got.Notes).To(ContainElement(withMessage(tc.note)), name)
		})
	}
}

// An unusable dump of `talosctl get machineconfig` is rejected with an error that matches want. The dump is named
// a.yaml, and a resource's spec key is on its line 6. An error in a spec written as a YAML block names the exact line,
// and one in a quoted spec names line 6.
func TestInvalidResourceDumpsAreExplained(t *testing.T) {
	t.Parallel()

	first := completeConfig(t, version.Newest(), machine.TypeWorker, "/dev/sda")
	second := completeConfig(t, version.Newest(), machine.TypeWorker, "/dev/sdb")

	for name, tc := range map[string]struct{ dump, want string }{
		"two configs of a node": {blockResource("n0", "v1alpha1", first) + blockResource("n0", "v1alpha1", second), `same node as the one at a\.yaml:6`},
		"resource and config":   {blockResource("n0", "v1alpha1", first) + "---\n" + second, `more than one complete machine config.* a\.yaml:7:`},
		"line in a block":       {blockResource("n0", "v1alpha1", "machine:\n  sysctl: {}\n"), `^a\.yaml:8: .*/machine/sysctl`},
		"line of a string":      {quotedResource("n0", "v1alpha1", "machine:\n  sysctl: {}\n"), `^a\.yaml:6: .*/machine/sysctl`},
		"syntax in a string":    {quotedResource("n0", "v1alpha1", "\n\nmachine: ["), `^a\.yaml:6: `},
		"empty spec":            {resourceHead("n0", "v1alpha1"), `/spec: is empty`},
		"another resource":      {"metadata: {type: LinkStatuses.net.talos.dev}\nspec: {}", `type LinkStatuses.*get machineconfig`},
		"table":                 {"NODE   NAMESPACE   TYPE\nn0   config   MachineConfig", `-o yaml`},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := convert.Convert(documents(tc.dump), options())
			NewWithT(t).Expect(err).To(MatchError(MatchRegexp(tc.want)), name)
		})
	}
}

// FuzzMachineConfigResource checks that no dump causes a panic, and that errors point to lines of the input.
func FuzzMachineConfigResource(f *testing.F) {
	config := completeConfig(f, version.Supported()[0], machine.TypeWorker, "/dev/sda")

	for _, form := range dumpForms {
		f.Add(form.before+form.print("n0", "v1alpha1", config)+form.between+form.print("n1", "persistent", "machine: {}\n")+form.after, "n0")
	}

	f.Add(resourceHead("n0", "v1alpha1")+indented(config), "")

	f.Fuzz(func(t *testing.T, dump, node string) {
		selection := options()
		selection.Node = node

		_, err := convert.Convert(documents(dump), selection)
		if err == nil {
			return
		}

		checkFaults(t, dump, err)

		// Compute the highest line that an error may name. YAML has other line breaks besides the line feed, and a parser may
		// report the line after the last.
		lines := len(strings.Split(strings.NewReplacer("\r", "\n", "\u0085", "\n", "\u2028", "\n", "\u2029", "\n").Replace(dump), "\n")) + 1
		failed, _ := errors.AsType[*convert.Error](err)

		for _, fault := range failed.Faults {
			if fault.Line > lines {
				t.Errorf("the input has only %d lines: %v", lines, fault)
			}
		}
	})
}
