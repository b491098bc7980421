// SPDX-License-Identifier: Apache-2.0

package analysis

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/equality"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/load/inventory"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/assess"
	"github.com/maesh-dev/ichor/internal/core/nodeops/inplace"
	"github.com/maesh-dev/ichor/internal/core/schematic"
	"github.com/maesh-dev/ichor/internal/core/version"
)

type fileComparison struct {
	before, after fileSide
	paths         Paths

	editedTemplates []manifest.Ref
	servedWorkers   func(deployment manifest.Ref) []inplace.Worker
}

// fileSide is one set of manifests.
type fileSide struct {
	// findings are printed. checks are the findings of validate, which are printed only if the change introduces them.
	*Findings
	checks *Findings

	renderer *inventory.Renderer
	parser   configchange.Parser
	node     func(manifest.Ref) MachineDiff
}

func newFileSide(found *Findings, subjects []*inventory.Subject, complete bool) fileSide {
	side := fileSide{Findings: found, checks: &Findings{set: found.set}, renderer: inventory.NewRenderer(found.set)}
	side.renderer.AllowMissing = true
	side.renderer.Placeholders = true
	side.checks.checkFiles(side.renderer, subjects, complete && found.Count(SeverityError) == 0)

	return side
}

func (s fileSide) render(subject *inventory.Subject) (diffSide, error) {
	rendered, err := renderSide(s.renderer, s.parser, subject)
	s.AddRender(subject, err)

	if s.node != nil {
		node := s.node(subject.Ref)
		rendered.storage = node.storage
		rendered.system = node.Current
	}

	if err == nil {
		s.checks.AddWarnings(subject, rendered.result)
		s.checks.checkReleases(subject, rendered.result)
		s.checks.checkHost(subject, rendered.result)
		s.checks.checkReplicas(subject, rendered.result)
	}

	return rendered, err
}

// Side is the machines of one set of objects, and where to add the findings about them.
type Side struct {
	Findings *Findings
	Subjects []*inventory.Subject

	// Node, which may be nil, returns a machine's result of CompareWithNodes, with its actual image and volumes.
	Node func(manifest.Ref) MachineDiff

	// ServedWorkers returns the Machines of a MachineDeployment. Only a caller that runs the runtime extension sets it.
	ServedWorkers func(deployment manifest.Ref) []inplace.Worker
}

// CompareFiles compares two sets of objects, as if the nodes ran before. complete is false if the sides omit machines.
func CompareFiles(before, after Side, complete bool) []MachineDiff {
	c := &fileComparison{before: newFileSide(before.Findings, before.Subjects, complete), after: newFileSide(after.Findings, after.Subjects, complete)}
	c.paths = PathsBetween(before.Findings.set, after.Findings.set)
	c.editedTemplates = editedTemplates(c.before.set, c.after.set)
	c.keepEndpoints()
	c.showMoves()
	c.before.renderer.Stored = true
	c.before.parser = configchange.NewParser()
	c.after.parser = c.before.parser
	c.after.node = after.Node
	c.servedWorkers = after.ServedWorkers
	c.after.renderer.Pair(c.before.renderer)

	diffs := c.machines(before.Subjects, after.Subjects, complete)
	after.Findings.addIntroduced(c.before.checks, c.after.checks)

	return diffs
}

// keepEndpoints warns of an edited infrastructure endpoint and ignores the edit, as Cluster API copies it only once.
func (c *fileComparison) keepEndpoints() {
	for _, cluster := range c.after.set.Clusters {
		source := c.after.set.ResolutionOf(cluster).EndpointFrom
		if source == nil || c.before.set.ResolutionOf(cluster).EndpointFrom == nil {
			continue
		}

		if kept := manifest.Find(c.before.set.Clusters, cluster.Namespace, cluster.Name).Spec.ControlPlaneEndpoint; kept != cluster.Spec.ControlPlaneEndpoint {
			cluster.Spec.ControlPlaneEndpoint = kept
			c.after.warn(source.Ref, "spec.controlPlaneEndpoint", "", "Cluster API copies the endpoint only once, so Cluster %s keeps %s: revert the change", cluster.Name, kept)
		}
	}
}

// machines pairs the machines of the earlier and the new files, by name and owner since no Machine changes its owner,
// and compares them. With complete, it also reports edited templates that no compared machine uses.
func (c *fileComparison) machines(earlier, subjects []*inventory.Subject, complete bool) []MachineDiff {
	var compared []*inventory.Subject

	diffs := []MachineDiff{}
	remaining := slices.Clone(earlier)

	for _, subject := range subjects {
		i := slices.IndexFunc(remaining, func(other *inventory.Subject) bool {
			return other.Ref == subject.Ref && other.Owner() == subject.Owner()
		})
		if i < 0 {
			diffs = append(diffs, c.created(subject))

			continue
		}

		if diff, ok := c.changed(remaining[i], subject, subjects); ok {
			diffs = append(diffs, diff)
			compared = append(compared, subject)
		}

		remaining = slices.Delete(remaining, i, i+1)
	}

	for _, old := range remaining {
		// A pool is listed by itself only while it selects no host, so an empty pool that got hosts is not deleted.
		gotHosts := slices.ContainsFunc(subjects, func(subject *inventory.Subject) bool { return onHost(subject) && subject.Owner() == old.Ref })

		if onHost(old) {
			diffs = append(diffs, c.leftPool(old))
		} else if !gotHosts || old.Replicas != 0 {
			diffs = append(diffs, c.deleted(old))
		}
	}

	if complete {
		diffs = append(diffs, c.unusedEdits(compared)...)
	}

	return append(diffs, c.shrunkPools(earlier, subjects)...)
}

// changed compares a machine that both sets of files have, and sets subject's contract and running config for that. It
// returns false if the earlier config does not render. all are the machines of the new files.
func (c *fileComparison) changed(old, subject *inventory.Subject, all []*inventory.Subject) (MachineDiff, bool) {
	before, err := c.before.render(old)
	if err != nil {
		return MachineDiff{}, false
	}

	// Existing Machines keep their config contract.
	contract := before.input.Contract.String()
	rejections := c.rejections(old, subject, contract)

	var r groupRollout
	if len(rejections) == 0 {
		r = c.rolloutOf(old, subject, all, contract)
	}

	rolledOut := map[controlplane.Treatment]string{controlplane.Replace: EffectReplaced, controlplane.OnDelete: EffectNewMachinesOnly}[r.treatment]
	if rolledOut != "" {
		contract = c.contractOfNew(subject, before)
	}

	subject.TalosConfig = subject.TalosConfig.DeepCopy()
	subject.TalosConfig.Status.ConfigContract = contract
	subject.Running = before.config

	// A config that does not render is still compared, because the cause may be a Talos downgrade.
	after, err := c.after.render(subject)
	after.stops = c.paths.Stops(subject)
	after.rolledOut = rolledOut

	if warning := c.paths.earlyRollout(subject); warning != "" {
		after.notes = append(after.notes, warning)
	}

	diff := after.diffFromFiles(subject.Ref, before)

	if r.treatment == controlplane.OnDelete && old.Replicas != 0 {
		c.addKeptMachines(&diff, old, subject, before)
	}

	if len(rejections) > 0 {
		diff.raise(EffectImpossible, rejections...)
	}

	diff.addKubernetesStep(old, subject, all)
	diff.checkManifestAPIs(apiRemovalOf(subject, old.Machine.KubernetesVersion), after.config)
	c.paths.describe(&diff, subject)
	c.addRollout(&diff, r, old, subject)

	if err == nil {
		diff.noteOverriddenEdits(before.result.Provenance, after.result.Provenance)
		diff.noteGaps(before.result, after.result)
	}

	if uncheckedTopologyChanges(old, subject) {
		diff.noteUnknownEffect("a part of the Cluster's topology is not checked, so the change may have more effects, such as replacing the Machines")
	}

	return diff, true
}

func uncheckedTopologyChanges(old, subject *inventory.Subject) bool {
	partial := old.Resolution.Partial || subject.Resolution.Partial
	sameTopology := equality.Semantic.DeepEqual(old.Cluster.Spec.Topology, subject.Cluster.Spec.Topology)

	return partial && (!sameTopology || !equality.Semantic.DeepEqual(old.Resolution.Class, subject.Resolution.Class))
}

// noteGaps adds notes where the diff may be incomplete: missing Secrets, unassigned values, and sample values.
func (m *MachineDiff) noteGaps(before, after inventory.Result) {
	if !slices.Equal(before.Unread, after.Unread) {
		m.noteUnknownEffect("the change touches an absent or encrypted Secret or ConfigMap, or a document that needs one, " +
			"so it may have more effects: add the decrypted object to both sides to see them")
	}

	if !slices.Equal(before.Awaited, after.Awaited) {
		m.noteUnknownEffect("the change touches a document whose values are not assigned yet, so it may have more effects")
	}

	for _, sample := range after.Samples {
		if strings.Contains(fmt.Sprint(m.Changes), sample.Value) {
			m.Notes = append(m.Notes, fmt.Sprintf("%s is a sample for %s %s", sample.Value, sample.Object, sample.Path))
		}
	}
}

func (m *MachineDiff) noteUnknownEffect(note string) {
	m.Notes = append(m.Notes, note)

	if m.Effect == EffectUnchanged {
		m.Effect = EffectUnknown
	}
}

// created describes a machine that only the new files have.
func (c *fileComparison) created(subject *inventory.Subject) MachineDiff {
	diff := MachineDiff{Object: subject.Ref, Effect: EffectCreated}

	if onHost(subject) {
		diff.Notes = []string{fmt.Sprintf("%s can claim the host once it is available; the install erases its system disk", subject.Owner())}
	}

	c.addProviderSwitch(&diff, subject)

	if side, err := c.after.render(subject); err == nil {
		diff.Notes = append(diff.Notes, installerConflicts(side.pinned, side.talos)...)
	} else {
		diff.Notes = append(diff.Notes, "failed to render the config; see the errors")
	}

	return diff
}

// installed returns the Talos image that a node with this config would run. It has no version if spec.talos has none.
func (s diffSide) installed() nodeops.System {
	system := nodeops.System{Version: s.talos.Version, Schematic: s.talos.SchematicID}
	if s.pinned.Image == "" {
		return system
	}

	system.Schematic = s.pinned.Installs.Schematic

	if _, err := version.ParseTalos(s.pinned.Installs.Version); err == nil && system.Version != "" {
		system.Version = s.pinned.Installs.Version
	}

	return system
}

// diffFromFiles compares without reading the node: it assumes a node that runs what the earlier files specify. If the
// node's real image is known and differs, as after a partial upgrade, that image is used instead.
func (s diffSide) diffFromFiles(object manifest.Ref, before diffSide) MachineDiff {
	specified := before.installed()

	// If neither the pinned image nor the version has changed, a conflict between them must not look like an upgrade.
	if s.pinned == before.pinned && s.talos.Version == before.talos.Version {
		specified.Version = before.talos.Version
	}

	if hasTarget := s.talos.Version != ""; s.system.Version != "" && hasTarget && !s.system.Meets(specified) {
		specified = s.system
	}

	node := nodeops.Node{
		System: specified, Active: before.config,
		Platform: cmp.Or(before.talos.Installer.Platform, "metal"), SecureBoot: before.talos.Installer.SecureBoot == bootstrapv1.Enabled,
	}

	node.Version = cmp.Or(specified.Version, before.input.Contract.Talos().String())

	if content := before.talos.Schematic; content != nil {
		node.SchematicYAML = string(schematic.Canonical(content))
	}

	// Images that Sidero signs for Secure Boot always have a schematic.
	if node.SecureBoot {
		node.Schematic = cmp.Or(specified.Schematic, machineconfig.VanillaSchematic)
	}

	running := assess.Subject{Node: node, FromFiles: true, KubeletVersion: before.input.Machine.KubernetesVersion}
	running.Node.VolumesUnknown = s.storage == nil

	if s.storage != nil {
		running.Node.Volumes = s.storage.volumes
		running.Disks = s.storage.readDisks
	}

	diff := s.diffFrom(object, running, before.masked)
	diff.addObjects(s, node, before.input.References.SecretValues())

	// The output reports what the files specify, not what was assumed.
	if diff.Target == diff.Current {
		diff.Target = specified
	}

	diff.Current = specified

	if slices.ContainsFunc(diff.Changes, func(change FieldDiff) bool { return change.Effect == configchange.Reinstall.String() }) {
		diff.Notes = append(diff.Notes, "new kernel arguments are Impossible on a node that boots a UKI; put them in the schematic")
	}

	return diff
}
