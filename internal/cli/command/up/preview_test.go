// SPDX-License-Identifier: Apache-2.0

package up

import (
	"maps"
	"slices"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/management"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/cli/upstate/consent"
	"github.com/maesh-dev/ichor/internal/cli/upstate/local"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// stored holds the manifests of a healthy cluster with two hosts, plus a spare host.
const stored = `
{apiVersion: cluster.x-k8s.io/v1beta2, kind: Cluster, metadata: {name: lab, namespace: ns},
 spec: {controlPlaneEndpoint: {host: 192.0.2.10, port: 6443}}}
---
{apiVersion: bootstrap.ichor.maesh.dev/v1alpha1, kind: TalosClusterConfig, metadata: {name: lab, namespace: ns},
 spec: {clusterName: lab, talos: {version: v1.13.8, configContract: v1.13, installer: {platform: metal}}}}
---
{apiVersion: cluster.x-k8s.io/v1beta2, kind: MachineDeployment, metadata: {name: workers, namespace: ns},
 spec: {rollout: {strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 0, maxUnavailable: 1}}},
  clusterName: lab, replicas: 1, template: {spec: {clusterName: lab, version: v1.35.4,
  bootstrap: {configRef: {apiGroup: bootstrap.ichor.maesh.dev, kind: TalosConfigTemplate, name: workers}},
  infrastructureRef: {apiGroup: infrastructure.ichor.maesh.dev, kind: TalosHostMachineTemplate, name: workers}}}}}
---
{apiVersion: bootstrap.ichor.maesh.dev/v1alpha1, kind: TalosConfigTemplate, metadata: {name: workers, namespace: ns},
 spec: {template: {spec: {platform: Metal, install: {disk: /dev/sda}}}}}
---
{apiVersion: infrastructure.ichor.maesh.dev/v1alpha1, kind: TalosHostMachineTemplate, metadata: {name: workers, namespace: ns},
 spec: {template: {spec: {hostSelector: {matchLabels: {role: worker}}}}}}
---
{apiVersion: infrastructure.ichor.maesh.dev/v1alpha1, kind: TalosHost, metadata: {name: worker, namespace: ns, labels: {role: worker}}, spec: {address: 192.0.2.21}}
---
{apiVersion: infrastructure.ichor.maesh.dev/v1alpha1, kind: TalosHost, metadata: {name: spare, namespace: ns, labels: {role: worker}}, spec: {address: 192.0.2.22}}
---
{apiVersion: bootstrap.ichor.maesh.dev/v1alpha1, kind: TalosConfigPatch, metadata: {name: tuning, namespace: ns},
 spec: {layer: Cluster, clusterName: lab, documents: [{kind: Config, config: {machine: {sysctls: {vm.swappiness: "7"}}}}]}}
`

const activeControlPlane = `---
{apiVersion: controlplane.ichor.maesh.dev/v1alpha1, kind: TalosControlPlane, spec: {replicas: 1, nodeOperations: {mode: Automatic}, rotate: {talosCA: new}},
 metadata: {name: cp, namespace: ns, annotations: {controlplane.ichor.maesh.dev/node-operations: Enabled}}}
`

const replacePool = "pools: [{name: all, machineSelector: {}, strategy: Replace}]"

func objectsOf(g Gomega, manifests string) map[manifest.Ref]*unstructured.Unstructured {
	decoded, err := management.DecodeYAML([]byte("---" + manifests))
	g.Expect(err).NotTo(HaveOccurred())

	objects := map[manifest.Ref]*unstructured.Unstructured{}
	for _, each := range decoded {
		objects[manifest.Ref{Kind: each.GetKind(), Namespace: each.GetNamespace(), Name: each.GetName()}] = each
	}

	return objects
}

type names = map[consent.Kind][]string

// named returns the subjects of a preview's disruptions, with the hosts whose disks it would look up.
func named(p *preview) names {
	all := names{}
	for item := range p.disruptions {
		all[item.Kind] = p.disruptions.Subjects(item.Kind)
	}

	for _, subject := range p.installs {
		all[consent.Installs] = append(all[consent.Installs], subject.Ref.Name)
	}

	return all
}

// Each case replaces old with replacement in the stored manifests, or has work pending from an earlier run. The field
// want lists the kinds of disruption that the user must confirm; a case without it needs no confirmation.
func TestDisruptiveChangesNeedConfirmation(t *testing.T) {
	const volume = `{kind: UserVolumeConfig, userVolumeConfig: {name: data, provisioning: {diskSelector: {match: "!system_disk"}, minSize: 1GiB}}}, `

	for name, test := range map[string]struct {
		old, replacement string
		pending          []analysis.MachineDiff
		want             []consent.Kind
	}{
		"no change":                {},
		"a sysctl":                 {old: `"7"`, replacement: `"8"`},
		"a Talos upgrade":          {old: "v1.13.8", replacement: "v1.13.9", want: []consent.Kind{consent.Reboots}},
		"a Talos downgrade":        {old: "v1.13.8", replacement: "v1.13.7", want: []consent.Kind{consent.Unclear}},
		"a Kubernetes upgrade":     {old: "v1.35.4", replacement: "v1.36.1"},
		"a requested rollout":      {old: "replicas: 1", replacement: `replicas: 1, rollout: {after: "2026-01-01T00:00:00Z"}`, want: []consent.Kind{consent.Deletes}},
		"a requested reboot":       {old: "1, template: {", replacement: "1, template: {metadata: {annotations: {controlplane.ichor.maesh.dev/reboot: a}}, ", want: []consent.Kind{consent.Reboots}},
		"more replicas":            {old: "replicas: 1", replacement: "replicas: 2", want: []consent.Kind{consent.Installs}},
		"fewer replicas":           {old: "replicas: 1", replacement: "replicas: 0", want: []consent.Kind{consent.Shrinks}},
		"a volume on another disk": {old: "documents: [", replacement: "documents: [" + volume, want: []consent.Kind{consent.Formats}},
		"a pending reboot":         {pending: []analysis.MachineDiff{{Object: manifest.Ref{Kind: "Machine", Name: "on-worker"}, Reboot: true}}, want: []consent.Kind{consent.Reboots}},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			manifests := withControlPlane(activeControlPlane)
			c := &changes{stored: objectsOf(g, manifests), accepted: objectsOf(g, strings.Replace(manifests, test.old, test.replacement, 1))}

			for ref := range c.accepted {
				c.changed = append(c.changed, object{Entry: local.Entry{Ref: ref}})
			}

			p, err := newPreview(c, false, healthy(), test.pending)
			g.Expect(err).NotTo(HaveOccurred())
			g.Expect(slices.Collect(maps.Keys(named(p)))).To(ConsistOf(test.want), strings.Join(p.lines, "\n"))
		})
	}
}

// The stored objects specify Talos v1.13.8, but an earlier run stopped while the worker still ran v1.13.7. The preview
// of a new edit must start from what the node runs. named lists the hosts for each kind of disruption that the user
// must confirm.
func TestPreviewAfterAPartialUpgradeComparesWithTheNode(t *testing.T) {
	pending := []analysis.MachineDiff{{
		Object: manifest.Ref{Kind: "Machine", Name: "on-worker"}, Reboot: true, Current: nodeops.System{Version: "v1.13.7"}, Target: nodeops.System{Version: "v1.13.8"},
	}}
	previewOf := func(version string, now snapshot) (*preview, string) {
		g := NewWithT(t)
		manifests := withControlPlane(activeControlPlane)
		c := &changes{stored: objectsOf(g, manifests), accepted: objectsOf(g, strings.Replace(manifests, "v1.13.8", version, 1))}

		for ref := range c.accepted {
			c.changed = append(c.changed, object{Entry: local.Entry{Ref: ref}})
		}

		p, err := newPreview(c, false, now, pending)
		g.Expect(err).NotTo(HaveOccurred())

		return p, p.text("lab", now, pending)
	}
	g := NewWithT(t)
	now := healthy()

	p, text := previewOf("v1.13.9", now)
	g.Expect(text).To(ContainSubstring("worker: Upgrade\n  Talos v1.13.7 -> v1.13.9"))
	g.Expect(named(p)).To(Equal(names{consent.Reboots: {"worker"}}))

	p, _ = previewOf("v1.13.7", now)
	g.Expect(named(p)).To(BeEmpty(), "the edit cancels the upgrade")

	// Pending work on the only control-plane node is still announced as an outage.
	pending = append(pending, analysis.MachineDiff{Object: manifest.Ref{Kind: "Machine", Name: "on-cp"}, InterruptsAPIServer: true})
	_, text = previewOf("v1.13.7", now)
	g.Expect(text).To(ContainSubstring("The Kubernetes API is down while cp"))

	// An upgrade that is already installed, and a requested reboot, need confirmation despite the edit.
	installed := nodeops.State{History: nodeops.History{InstalledUpgrade: &nodeops.InstalledUpgrade{Work: nodeops.Work{Target: pending[0].Target}}}}
	now.machines[worker].Annotations = map[string]string{}
	now.machines[cp].Annotations = map[string]string{controlplanev1.RequestsAnnotation: `{"rebootGoal":"requested"}`}
	g.Expect(installed.Store(now.machines[worker].Annotations)).To(Succeed())

	p, text = previewOf("v1.13.7", now)
	g.Expect(text).To(ContainSubstring("worker has installed Talos v1.13.8, and boots it first"))
	g.Expect(named(p)).To(Equal(names{consent.Reboots: {"cp", "worker"}, consent.Interrupts: {"cp"}}))
}

// The host "worker", which runs Machine on-worker, has been removed from the folder (left), and up runs with --prune
// (true). The user must confirm both that deletion and the install on the free host "spare", which replaces it.
func TestPreviewOfAHostReplacementListsTheDeletedAndTheErasedHost(t *testing.T) {
	g := NewWithT(t)
	c := &changes{stored: objectsOf(g, stored), removed: []local.Entry{{Ref: manifest.Ref{Kind: kindHost, Namespace: "ns", Name: "worker"}}}}

	p, err := newPreview(c, true, healthy(), nil)
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(named(p)).To(Equal(names{consent.Deletes: {"worker (on-worker)"}, consent.Installs: {"spare"}}))
}

// One edit scales the workers to zero and removes their host from the folder (left). The preview must reject it without
// --prune, the second argument of newPreview.
func TestScaleDownThatRemovesAnOccupiedHostNeedsPrune(t *testing.T) {
	g := NewWithT(t)
	c := &changes{
		stored: objectsOf(g, stored), accepted: objectsOf(g, strings.Replace(stored, "replicas: 1", "replicas: 0", 1)),
		removed: []local.Entry{{Ref: manifest.Ref{Kind: kindHost, Namespace: "ns", Name: "worker"}}},
	}

	g.Expect(newPreview(c, false, healthy(), nil)).Error().To(MatchError(ContainSubstring("add --prune")))
	g.Expect(newPreview(c, true, healthy(), nil)).NotTo(BeNil())
}

// The preview rejects two edits, with or without --prune: renaming a TalosHost that has a Machine, and removing every
// control-plane host. Each key is the host whose manifest was removed from the folder (changes.removed). The worker's
// address reappears under the name "renamed", which makes its removal a rename.
func TestRenamingAnOccupiedHostOrRemovingTheControlPlaneIsRejected(t *testing.T) {
	for left, want := range map[string]string{"worker": "cannot be renamed", "cp": "every control-plane host has left"} {
		t.Run(left, func(t *testing.T) {
			for _, prune := range []bool{false, true} {
				g := NewWithT(t)
				now := healthy()
				now.hosts[worker].Spec.Address = "192.0.2.21"

				c := &changes{
					stored: objectsOf(g, stored), accepted: objectsOf(g, strings.Replace(stored, "name: worker,", "name: renamed,", 1)),
					removed: []local.Entry{{Ref: manifest.Ref{Kind: kindHost, Namespace: "ns", Name: left}}},
				}

				g.Expect(newPreview(c, prune, now, nil)).Error().To(MatchError(ContainSubstring(want)))
			}
		})
	}
}

// withControlPlane adds the manifests of the TalosControlPlane cp to stored.
func withControlPlane(manifests string) string {
	const ref = "controlPlaneRef: {apiGroup: controlplane.ichor.maesh.dev, kind: TalosControlPlane, name: cp}"

	return strings.Replace(stored, "controlPlaneEndpoint", ref+", controlPlaneEndpoint", 1) + manifests
}

// The only control-plane host has been removed from the folder (left), which is normally rejected. With --prune (true)
// and a free host that the control plane selects, it is a replacement, and the user must confirm the deletion and the
// install.
func TestTheOnlyControlPlaneHostCanBeReplacedWithASpare(t *testing.T) {
	const withSpare = `---
{apiVersion: controlplane.ichor.maesh.dev/v1alpha1, kind: TalosControlPlane, metadata: {name: cp, namespace: ns},
 spec: {replicas: 1, version: v1.35.4, talosConfigSpec: {platform: Metal, install: {disk: /dev/sda}},
  machineTemplate: {spec: {infrastructureRef: {apiGroup: infrastructure.ichor.maesh.dev, kind: TalosHostMachineTemplate, name: cp}}}}}
---
{apiVersion: infrastructure.ichor.maesh.dev/v1alpha1, kind: TalosHostMachineTemplate, metadata: {name: cp, namespace: ns},
 spec: {template: {spec: {hostSelector: {matchLabels: {role: cp}}}}}}
---
{apiVersion: infrastructure.ichor.maesh.dev/v1alpha1, kind: TalosHost, metadata: {name: new, namespace: ns, labels: {role: cp}}, spec: {address: 192.0.2.12}}
`

	g := NewWithT(t)
	c := &changes{stored: objectsOf(g, withControlPlane(withSpare)), removed: []local.Entry{{Ref: manifest.Ref{Kind: kindHost, Namespace: "ns", Name: "cp"}}}}

	p, err := newPreview(c, true, healthy(), nil)
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(named(p)).To(Equal(names{consent.Deletes: {"cp (on-cp)"}, consent.Installs: {"new"}}))
}

// A Kubernetes upgrade deletes a worker only if its pool uses Replace, its rollout surges, or its node cannot take the
// change. Any edit of the rotation token rotates the CA. The field edits holds pairs of old and new strings; deleted
// and rotated are what the user must confirm.
func TestPreviewNamesRotationsAndWorkersThatAreNotUpdatedInPlace(t *testing.T) {
	manifests := withControlPlane(activeControlPlane)

	for name, test := range map[string]struct {
		edits            []string
		reason           string
		deleted, rotated []string
	}{
		"in place":         {edits: []string{"v1.35.4", "v1.36.1"}},
		"only planned":     {edits: []string{"v1.35.4", "v1.36.1", "Automatic", "PlanOnly"}},
		"only reported":    {edits: []string{"v1.35.4", "v1.36.1", "mode: Automatic", "configChanges: Report"}},
		"not activated":    {edits: []string{"v1.35.4", "v1.36.1", "Enabled", "Disabled"}},
		"strategy Replace": {edits: []string{"v1.35.4", "v1.36.1", "mode: Automatic", replacePool}, deleted: []string{"worker (on-worker)"}},
		"a surge":          {edits: []string{"v1.35.4", "v1.36.1", "maxSurge: 0, maxUnavailable: 1", "maxSurge: 1"}, deleted: []string{"worker (on-worker)"}},
		"an unchangeable node": {
			edits: []string{"v1.35.4", "v1.36.1"}, reason: controlplanev1.ConfigNotApplicableReason, deleted: []string{"worker (on-worker)"},
		},
		"only the mode changes": {edits: []string{"Automatic", "PlanOnly"}},
		"an older rotation":     {edits: []string{"CA: new", "CA: old"}, rotated: []string{"lab"}},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			c := &changes{stored: objectsOf(g, manifests), accepted: objectsOf(g, strings.NewReplacer(test.edits...).Replace(manifests))}

			for ref := range c.accepted {
				c.changed = append(c.changed, object{Entry: local.Entry{Ref: ref}})
			}

			now := healthy()
			now.plan.Nodes[worker].Reason = test.reason

			p, err := newPreview(c, false, now, nil)
			g.Expect(err).NotTo(HaveOccurred())
			g.Expect(named(p)[consent.Deletes]).To(Equal(test.deleted), name)
			g.Expect(named(p)[consent.Rotates]).To(Equal(test.rotated), name)
		})
	}
}

// An earlier run stored zero replicas, but the worker still exists. Although there is no new edit, the user must
// confirm that the pool shrinks.
func TestPreviewListsAnAlreadyAppliedScaleDownAsDisruptive(t *testing.T) {
	g := NewWithT(t)
	c := &changes{stored: objectsOf(g, strings.Replace(stored, "replicas: 1", "replicas: 0", 1))}

	p, err := newPreview(c, false, healthy(), nil)
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(named(p)).To(Equal(names{consent.Shrinks: {"workers"}}))
}

// A TalosStorage protects a host's volumes while its Machine is deleted. If both are pruned, the TalosStorage is
// therefore deleted in a later stage. Without a host, it is deleted at once.
func TestRemovedHostsAreDeletedBeforeTheRemovedTalosStorage(t *testing.T) {
	g := NewWithT(t)
	host := local.Entry{Ref: manifest.Ref{Kind: kindHost}}
	storage := local.Entry{Ref: manifest.Ref{Kind: "TalosStorage"}}

	first, later := pruneStages([]local.Entry{storage, host})
	g.Expect(first).To(ConsistOf(host))
	g.Expect(later).To(ConsistOf(storage))

	first, later = pruneStages([]local.Entry{storage})
	g.Expect(first).To(ConsistOf(storage))
	g.Expect(later).To(BeEmpty())
}

// withTwoWorkers returns the changes of an edit, for a cluster in which the spare host has a Machine too.
func withTwoWorkers(g Gomega, edits ...string) (*changes, snapshot) {
	now := healthy()
	now.hosts = append(now.hosts, *now.hosts[worker].DeepCopy())
	now.machines = append(now.machines, *now.machines[worker].DeepCopy())
	now.hosts[worker].Spec.Address = "192.0.2.21"

	host := &now.hosts[worker+1]
	m := &now.machines[worker+1]
	host.Name = "spare"
	host.Spec.Address = "192.0.2.22"
	m.Name = "on-spare"
	m.Labels[infrastructurev1.HostLabel] = "spare"

	before := strings.Replace(stored, "replicas: 1", "replicas: 2", 1)
	c := &changes{stored: objectsOf(g, before), accepted: objectsOf(g, strings.NewReplacer(edits...).Replace(before))}

	for ref := range c.accepted {
		c.changed = append(c.changed, object{Entry: local.Entry{Ref: ref}})
	}

	return c, now
}

func TestNodesWithTheSameChangeShareOneYAMLDiff(t *testing.T) {
	g := NewWithT(t)
	c, now := withTwoWorkers(g, `"7"}`, `"8"}, kernel: {modules: [{name: a, parameters: [b=1]}]}`)

	p, err := newPreview(c, false, now, nil)
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(strings.Join(p.lines, "\n")).To(Equal(`Update TalosConfigPatch ns/tuning

spare, worker: Immediate
  Added Config:/machine/kernel/modules (Immediate)
    + - name: a
    +   parameters:
    +   - b=1
  Modified Config:/machine/sysctls/vm.swappiness (Immediate)
    - "7"
    + "8"`))
}

// Swapping the addresses of two TalosHosts is rejected while a node still responds at its old address, because the
// other host would then point to that node.
func TestSwappedAddressesAreRejectedOnlyWhileTheNodesRespondAtTheOldOnes(t *testing.T) {
	g := NewWithT(t)
	c, now := withTwoWorkers(g, ".21", ".22", ".22", ".21")
	responded := []analysis.MachineDiff{{Object: manifest.Ref{Kind: "Machine", Name: "on-worker"}}}

	g.Expect(newPreview(c, false, now, responded)).Error().
		To(MatchError(HavePrefix("TalosHost spare has the address 192.0.2.21, at which the node of worker responds: restore")))
	g.Expect(newPreview(c, false, now, nil)).NotTo(BeNil(), "the machines have swapped their addresses")

	// A host that is not ready may have had the wrong address.
	now.hosts[worker].Status.Conditions = nil
	g.Expect(newPreview(c, false, now, responded)).NotTo(BeNil(), "the edit corrects a stored swap")
}

// A run without new edits lists the work that an earlier run left: a running operation, here on cp, and nodes whose
// config still differs, here the worker. If there is none, it prints nothing.
func TestResumedRunShowsWhatIsPending(t *testing.T) {
	g := NewWithT(t)
	s := healthy()
	pending := []analysis.MachineDiff{{Object: manifest.Ref{Kind: "Machine", Name: "on-worker"}, Effect: analysis.EffectUnchanged}}
	g.Expect(unfinishedLines("lab", s, pending)).To(BeEmpty())

	pending[0].Effect = "Restart"
	s.machines[cp].Annotations = map[string]string{}
	g.Expect(nodeops.State{Record: nodeops.Record{ID: "1", Work: nodeops.Work{Summary: "change it"}}}.Store(s.machines[cp].Annotations)).To(Succeed())
	g.Expect(unfinishedLines("lab", s, pending)).To(HaveExactElements("lab has no new edits, but this is still pending:", "  cp: change it", "", "worker: Restart"))
}

// A suggested command is written for a management cluster. For a folder that up manages, it must be shown with the
// binary's name and --dir, so that it works when pasted.
func TestCommandsInThePreviewWorkOnTheFolder(t *testing.T) {
	pending := []analysis.MachineDiff{{
		Object: manifest.Ref{Kind: "Machine", Name: "on-worker"}, Effect: "Impossible", Notes: []string{"run 'clusterctl ichor accept id'"},
	}}

	NewWithT(t).Expect(new(preview).text("lab", healthy(), pending)).To(ContainSubstring("Note: run 'clusterctl-ichor accept id --dir lab'"))
}

func TestResumedRunAnnouncesItsOutage(t *testing.T) {
	g := NewWithT(t)
	now := healthy()
	pending := []analysis.MachineDiff{{Object: manifest.Ref{Kind: "Machine", Name: "on-cp"}, Effect: "Restart", InterruptsAPIServer: true}}

	p, err := newPreview(&changes{stored: objectsOf(g, withControlPlane(activeControlPlane))}, false, now, pending)
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(p.text("lab", now, pending)).To(Equal(`lab has no new edits, but this is still pending:

cp: Restart

The Kubernetes API is down while cp, the only control-plane node, restarts its API server`))
}

// The preview of a Kubernetes upgrade states whether the worker is upgraded in place or replaced, which only a pool
// with the strategy Replace causes.
func TestPreviewAndSummarySayHowKubernetesIsUpgraded(t *testing.T) {
	g := NewWithT(t)
	manifests := withControlPlane(activeControlPlane)
	before, after := healthy(), healthy()
	before.machines[worker].Spec.Version = "v1.35.4"
	after.machines[worker].Spec.Version = "v1.36.1"

	for mode, how := range map[string]string{"mode: Automatic": "in place", "mode: PlanOnly": "in place", replacePool: "by replacing Machines"} {
		t.Run(mode, func(t *testing.T) {
			g := NewWithT(t)

			c := &changes{stored: objectsOf(g, manifests), accepted: objectsOf(g, strings.NewReplacer("v1.35.4", "v1.36.1", "mode: Automatic", mode).Replace(manifests))}
			for ref := range c.accepted {
				c.changed = append(c.changed, object{Entry: local.Entry{Ref: ref}})
			}

			p, err := newPreview(c, false, before, nil)
			g.Expect(err).NotTo(HaveOccurred())
			g.Expect(p.lines).To(ContainElement("Upgrade Kubernetes from v1.35.4 to v1.36.1 " + how + ": worker"))
			g.Expect(p.lines).NotTo(ContainElement(ContainSubstring("in-place updates would keep")))
		})
	}

	// The final summary reports the upgrade, even if an earlier run had already changed the Machine's version.
	after.machines[worker].Annotations = map[string]string{controlplanev1.OperationHistoryAnnotation: `{"last":"config-1"}`}
	g.Expect(changesSince(before, after)).To(ConsistOf("Upgraded to Kubernetes v1.36.1 in place: worker"))

	before.machines[worker].Spec.Version = "v1.36.1"
	before.machines[worker].Status.NodeInfo = &corev1.NodeSystemInfo{KubeletVersion: "v1.35.4"}
	after.machines[worker].Status.NodeInfo = &corev1.NodeSystemInfo{KubeletVersion: "v1.36.1"}
	g.Expect(changesSince(before, after)).To(ConsistOf("Upgraded to Kubernetes v1.36.1 in place: worker"), "after a resumed run")
}

// The summary compares the cluster before and after a run by host name. A Machine that had no host before must be
// reported only as joined. One that no longer exists is reported as removed.
func TestMachineThatGetsItsHostIsNotReportedAsRemoved(t *testing.T) {
	g := NewWithT(t)
	before := healthy()
	after := healthy()
	delete(before.machines[worker].Labels, infrastructurev1.HostLabel)
	g.Expect(changesSince(before, after)).To(ConsistOf(HavePrefix("Joined with Talos")))

	after.machines = after.machines[:worker]
	g.Expect(changesSince(healthy(), after)).To(ConsistOf("Removed: worker"))
}
