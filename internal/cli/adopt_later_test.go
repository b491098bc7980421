// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
)

// laterPatch writes a patch for the adopted cluster, whose name sorts before those of the adopted ones.
func (a *adoption) laterPatch(spec string) string {
	file := filepath.Join(filepath.Dir(a.folder), "added.yaml")
	patch := "{apiVersion: bootstrap.ichor.maesh.dev/v1alpha1, kind: TalosConfigPatch, metadata: {name: added}, spec: {clusterName: lab, " + spec + "}}"

	a.Expect(os.WriteFile(file, []byte("---\n"+patch), 0o600)).To(Succeed())

	return file
}

// The adopted configs lack some of Talos' defaults, so adopt writes patches that delete those. The deletions must
// remove only the defaults: values that a later patch sets in the same sections must be rendered.
func TestDeletionsOfAnAdoptedClusterSpareLaterPatches(t *testing.T) {
	t.Parallel()

	a := newAdoption(t, 11)
	a.add("cp1", "[{op: remove, path: /machine/network}, {op: remove, path: /machine/nodeLabels}, {op: remove, path: /cluster/apiServer/admissionControl}]")
	a.add("worker1", "[{op: remove, path: /machine/features/hostDNS}]")
	a.succeeds()

	a.Expect(a.allFiles()).NotTo(ContainSubstring("path: /machine/network"))

	patch := a.laterPatch("layer: Cluster, " + legacyDocument("machine: {nodeLabels: {rack: r7}, features: {hostDNS: {enabled: true}}, "+
		"network: {extraHostEntries: [{ip: 192.0.2.5, aliases: [nas]}]}}, cluster: {apiServer: {admissionControl: [{name: PodSecurity, configuration: {"+
		"apiVersion: pod-security.admission.config.k8s.io/v1, kind: PodSecurityConfiguration, exemptions: {namespaces: [storage]}}}]}}"))

	for _, machine := range []string{"lab-cp1", "lab-worker1"} {
		out, _ := exits(a, ExitFine, "render", "--machine", machine, "-f", a.folder, "-f", a.secrets, "-f", patch)
		a.Expect(out).To(And(ContainSubstring("rack: r7"), ContainSubstring("hostDNS"), ContainSubstring("- nas"), ContainSubstring("- storage")))
		a.Expect(out).NotTo(Or(ContainSubstring("baseline"), ContainSubstring("exclude-from-external-load-balancers")))
	}
}

// The patches "early" and "extra" (late) set the same sysctl, and "extra" wins by priority. If only "early" is edited,
// diff must explain why nothing changes. If "extra" is newly added, no such note is needed.
func TestDiffNamesThePatchThatOverridesAnEdit(t *testing.T) {
	t.Parallel()

	g := NewWithT(t)
	swappiness := func(value int) string {
		return legacyDocument(fmt.Sprintf("machine: {sysctls: {vm.swappiness: '%d'}}", value))
	}
	early := func(value int) string {
		return edited(t, hostPatch(t, "", swappiness(value)), "name: extra", "name: early", "priority: 10", "priority: 1")
	}

	late := hostPatch(t, "", swappiness(3))

	out, _ := exits(g, ExitFine, "diff", "--from", hostCluster, "--from", early(1), "--from", late, "-f", hostCluster, "-f", early(2), "-f", late)
	g.Expect(out).To(ContainSubstring("early has no effect at Config:/machine/sysctls/vm.swappiness, because TalosConfigPatch extra overrides it"))

	out, _ = exits(g, ExitFine, "diff", "--from", hostCluster, "--from", early(1), "-f", hostCluster, "-f", early(1), "-f", late)
	g.Expect(out).NotTo(ContainSubstring("overrides"), "the change is the override itself")
}

// For a Talos minor upgrade, diff names each changed default that affects the node, and omits those that the node's own
// settings (legacy) make irrelevant. The field want lists exactly the topics that must appear.
func TestDiffNamesTheDefaultsThatAMinorUpgradeChanges(t *testing.T) {
	t.Parallel()

	const ownSettings = "machine: {time: {servers: [192.0.2.1]}, network: {searchDomains: [lab.example.com]}}, " +
		"cluster: {etcd: {extraArgs: {listen-metrics-urls: ['http://0.0.0.0:2381']}}}"

	for name, tc := range map[string]struct{ from, to, legacy, want string }{
		"Talos' defaults":  {"v1.13.6", "v1.14.1", "debug: false", "search domains,NTS,TLS 1.3,2383"},
		"own settings":     {"v1.13.6", "v1.14.1", ownSettings, "TLS 1.3"},
		"a static address": {"v1.13.6", "v1.14.1", "machine: {network: {interfaces: [{interface: eno1, addresses: [192.0.2.11/24]}]}}", "NTS,TLS 1.3,2383"},
		"a patch release":  {"v1.13.6", "v1.13.9", "debug: false", ""},
		"one IP family":    {"v1.12.6", "v1.13.9", "machine: {network: {nameservers: [192.0.2.1]}}", "nameservers"},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			patch := hostPatch(t, "", legacyDocument(tc.legacy))
			at := func(talos string) string {
				return edited(t, hostCluster, "v1.13.6", talos, "configContract: v1.13", "configContract: v1.12",
					"- 10.244.0.0/16", "- 10.244.0.0/16\n      - fc00:db8:10::/56")
			}

			out, _ := exits(g, ExitFine, "diff", "--from", at(tc.from), "--from", patch, "-f", at(tc.to), "-f", patch)

			for _, topic := range []string{"search domains", "NTS", "TLS 1.3", "2383", "nameservers"} {
				g.Expect(strings.Contains(out, topic)).To(Equal(strings.Contains(tc.want, topic)), "%s: %s in\n%s", name, topic, out)
			}
		})
	}
}

// Adoption accepts a risky setting that the cluster already runs. That must not disable the rule: after the string old
// is replaced with changed in the adopted files, diff must fail with the same rule.
func TestOutageRulesGuardTheLaterChangesOfAnAdoptedSetting(t *testing.T) {
	t.Parallel()

	for rule, test := range map[string]struct{ adopted, old, changed string }{
		"token-issuer": {
			"cluster: {apiServer: {extraArgs: {service-account-issuer: 'https://first.example.com'}}}",
			"first.example.com", "second.example.com",
		},
		"kubelet-sysctl": {"machine: {sysctls: {vm.overcommit_memory: '2'}}", "vm.overcommit_memory", "vm.panic_on_oom"},
	} {
		t.Run(rule, func(t *testing.T) {
			t.Parallel()

			a := newAdoption(t, 13)
			a.add("cp1", test.adopted)
			a.Expect(a.succeeds()).To(MatchRegexp("accepted: .*rule: " + rule))

			changed := filepath.Join(t.TempDir(), "lab")
			a.Expect(os.CopyFS(changed, os.DirFS(a.folder))).To(Succeed())

			files, err := os.ReadDir(changed)
			a.Expect(err).NotTo(HaveOccurred())

			for _, file := range files {
				name := file.Name()
				a.Expect(os.WriteFile(filepath.Join(changed, name), []byte(strings.ReplaceAll(a.file(name), test.old, test.changed)), 0o600)).To(Succeed())
			}

			out, errOut := exits(a, ExitFindings, "diff", "--fail-on-impossible", "--from", a.folder, "--from", a.secrets, "-f", changed, "-f", a.secrets)
			a.Expect(out + errOut).To(ContainSubstring("rule: " + rule))
		})
	}
}

// The patch breaks the rule kubelet-mount. Strict validation passes and omits the finding only if the patch's
// annotation accepts or allows that very rule.
func TestStrictValidationFailsOnlyOnFindingsThatAreNotAccepted(t *testing.T) {
	t.Parallel()

	const mount = "machine: {kubelet: {extraMounts: [{type: bind, source: /var/a, destination: /var/a}, {type: bind, source: /var/b, destination: /var/a}]}}"

	for annotation, want := range map[string]int{
		"accept: kubelet-mount": ExitFine,
		"allow: kubelet-mount":  ExitFine,
		"accept: risky-flag":    ExitFindings,
	} {
		t.Run(annotation, func(t *testing.T) {
			t.Parallel()

			a := newAdoption(t, 13)
			a.add("cp1")
			a.succeeds()

			patch := edited(t, a.laterPatch("layer: Cluster, "+legacyDocument(mount)), "name: added", "name: added, annotations: {bootstrap.ichor.maesh.dev/"+annotation+"}")
			out, _ := exits(a, want, "validate", "--strict", "-f", a.folder, "-f", a.secrets, "-f", patch)
			a.Expect(strings.Contains(out, "rule: kubelet-mount")).To(Equal(want == ExitFindings), out)
		})
	}
}

// adopt writes a deletion for each default that a node's config lacks. A missing "config: {}" means the same as the
// empty map, so it must get none.
func TestAdoptWritesNoDeletionForAMissingEmptyMap(t *testing.T) {
	t.Parallel()

	a := newAdoption(t, 14)
	a.add("cp1")
	a.edit("cp1", `(?m)^config: \{\}\n`, "")
	a.succeeds()

	a.Expect(a.allFiles()).NotTo(ContainSubstring("path: /config"))
}
