// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/cli/load/kustomize"
	"github.com/maesh-dev/ichor/test/framework/check"
	"github.com/maesh-dev/ichor/test/framework/tier"
)

const (
	encrypts    = "configPatches: [{op: add, path: /machine/systemDiskEncryption, value: {ephemeral: {provider: luks2, keys: [{slot: 0, nodeID: {}}]}}}]"
	appliesFile = "patches: [{path: patch.yaml}]"
)

func overlaid(base, fields, patch string) tree {
	return tree{
		"base/all.yaml": base, "base/kustomization.yaml": "resources: [all.yaml]\n",
		"site/kustomization.yaml": "resources: [../base]\n" + fields + "\n", "site/patch.yaml": patch,
	}
}

// The convert command rewrites a repository only if its overlays keep their meaning. Otherwise it fails, changes no
// file, and suggests converting the built output. Each case has the overlay's kustomization fields and patch file, and
// then the expected exit code and message.
func TestConvertComparesWhatKustomizationsBuild(t *testing.T) {
	t.Parallel()

	const (
		resizes = "- {op: replace, path: /spec/infrastructureTemplate/name, value: large}\n"
		renames = "patches:\n- {target: {kind: Cluster}, patch: '[{\"op\": \"replace\", \"path\": \"/metadata/name\", \"value\": \"site\"}]'}"
		helm    = "helmCharts: [{name: cni}]\n"
	)

	clock := oldTemplate("pool", strategic("machine: {time: {servers: [clock.example.org]}}"))
	login := strategic("machine: {registries: {config: {example.com: {auth: {username: a, password: " + planted + "}}}}}")
	base := oldCluster(t, inControlPlane, installs(factoryInstaller), inWorkers, encrypts+"\n      "+login)

	for name, tc := range map[string]struct {
		fields, patch string
		code          int
		want          string
	}{
		"a namespace and labels":  {"namespace: site\nlabels: [{pairs: {a: b}}]", "", 0, "a TalosClusterConfig now has"},
		"a renamed Cluster":       {renames, "", 0, "installer images stay in the patches.*site/kustomization.yaml"},
		"a lost patch":            {appliesFile, clock, 1, `TalosConfigTemplate pool would differ in spec.template.spec.patchRefs.*site/patch.yaml`},
		"a part of a config":      {appliesFile, strings.Replace(clock, "generateType: worker,", "", 1), 1, "depends on its base.*site/patch.yaml"},
		"a JSON patch":            {"patches: [{path: patch.yaml, target: {kind: TalosControlPlane}}]", resizes, 1, "no longer build.*site/patch.yaml"},
		"a prefix":                {"namePrefix: site-", "", 1, "would differ"},
		"Helm":                    {helm, "", 0, "warning.*site/kustomization.yaml.*cannot be compared"},
		"Helm, and Talos patches": {helm + appliesFile, clock, 1, "cannot be compared.*site/patch.yaml"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			g := NewWithT(t)
			files := overlaid(base, tc.fields, tc.patch)
			root := files.write(t)
			credentials := filepath.Join(t.TempDir(), "credentials.yaml")

			_, messages := exits(g, tc.code, "convert", "-R", "-f", root, "--write", "--secrets-file", credentials)
			g.Expect(messages).To(And(MatchRegexp(tc.want), Not(ContainSubstring(planted))))

			if tc.code != 0 {
				g.Expect(messages).To(ContainSubstring("kubectl kustomize %s | clusterctl ichor convert -f - --secrets-file %s", root+"/site", credentials))
				g.Expect(credentials).NotTo(BeAnExistingFile())
				files.expectUnchanged(t, root)
			}
		})
	}
}

// randomOverlays spreads a cluster over two bases, and stacks overlays on them up to the directory "0". Each Talos
// patch sets a label with a unique mark. The overlays are harmless if they touch no such patch.
func randomOverlays(t *testing.T, random *rand.Rand) (files tree, harmless bool) {
	t.Helper()

	marks := 0
	mark := func() string { marks++; return fmt.Sprint("mark-", marks) }
	merges := func() string { return strategic("machine: {nodeLabels: {" + mark() + ": a}}") }
	adds := func() string {
		return "configPatches: [{op: add, path: /machine/nodeAnnotations, value: {" + mark() + ": a}}]"
	}
	oneOf := func(choices ...string) string { return choices[random.IntN(len(choices))] }
	patches := func() string { return oneOf(merges(), adds(), installs(factoryInstaller)) }

	files = tree{"a/kustomization.yaml": "resources:\n", "b/kustomization.yaml": "resources:\n"}

	for i, document := range strings.Split(oldCluster(t, inControlPlane, patches(), inWorkers, oneOf("", patches(), patches())), "---\n") {
		base := oneOf("a", "b")
		files[fmt.Sprintf("%s/%d.yaml", base, i)] = document
		files[base+"/kustomization.yaml"] += fmt.Sprintf("- %d.yaml\n", i)
	}

	files["a/kustomization.yaml"] += "namespace: lab\n"
	files["b/kustomization.yaml"] += "namespace: lab\n"
	below := "../a, ../b"
	harmless = true

	for level := random.IntN(3); level >= 0; level-- {
		kind := "TalosControlPlane"
		patch := "- {op: replace, path: /spec/replicas, value: 5}"
		if random.IntN(2) == 0 {
			kind = "TalosConfigTemplate"
			harmless = false
			patch = oneOf(oldTemplate("pool", patches()), oldTemplate("pool", patches()),
				"- {op: add, path: /spec/template/spec/strategicPatches, value: ['machine: {nodeLabels: {"+mark()+": a}}']}")
		}

		entry := "{path: patch.yaml, target: {kind: " + kind + "}}"
		if strings.HasPrefix(patch, "apiVersion") {
			entry = oneOf(entry, "{path: patch.yaml}", "{path: patch.yaml}", fmt.Sprintf("{patch: %q}", patch))
		}

		files[fmt.Sprint(level, "/patch.yaml")] = patch
		files[fmt.Sprint(level, "/kustomization.yaml")] = fmt.Sprintf("resources: [%s]\npatches: [%s]\n%s\n", below, entry, oneOf("", "namespace: site", "labels: [{pairs: {a: b}}]"))
		below = fmt.Sprint("../", level)
	}

	return files, harmless
}

// Converting a repository in place must render the same configs as converting its built output. The command may instead
// reject the repository and leave it unchanged, but not if randomOverlays marks the overlays as harmless.
func TestRandomOverlaysKeepTheirMeaningOrAreRefused(t *testing.T) {
	t.Parallel()

	settings := regexp.MustCompile(`mark-\d+|` + factoryInstaller)

	for seed := range uint64(tier.Pick(24, 300)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()

			g := NewWithT(t)
			files, harmless := randomOverlays(t, rand.New(rand.NewPCG(seed, 0)))
			root := files.write(t)

			built, err := kustomize.Builder{}.Build(root + "/0")
			check.NoError(t, err)

			// The remedy for a refusal must always work.
			converted, _ := exits(g, 0, "convert", "-f", tempFile(t, string(built)))
			want, _ := exits(g, 0, "render", "-f", tempFile(t, converted))
			g.Expect(settings.FindAllString(want, -1)).To(ConsistOf(settings.FindAllString(string(built), -1)))

			code, _, messages := runCLI("convert", "-R", "-f", root, "--write")
			t.Logf("harmless: %t, exit status: %d", harmless, code)

			if code == ExitFindings && !harmless {
				g.Expect(messages).To(ContainSubstring("kubectl kustomize"))
				files.expectUnchanged(t, root)

				return
			}

			g.Expect(code).To(BeZero(), messages)
			g.Expect(harmless && strings.Contains(messages, "installer images stay")).To(BeFalse(), messages)

			got, _ := exits(g, 0, "render", "-k", root+"/0")
			check.Equal(t, want, got)
		})
	}
}
