// SPDX-License-Identifier: Apache-2.0

package analysis

import (
	"fmt"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/internal/cli/load/inventory"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
)

// ValidateResult is the output of the validate command.
type ValidateResult struct {
	// Valid is true when there are no errors.
	Valid bool `json:"valid"`

	// Errors and Warnings count the findings.
	Errors   int `json:"errors"`
	Warnings int `json:"warnings"`

	// Machines are those whose config was rendered and found valid, sorted.
	Machines []string `json:"machines"`

	// Findings in the order of the input.
	Findings []*Finding `json:"findings"`

	// Accepted are the warnings that a patch accepts. They are neither counted nor among the findings.
	Accepted []*Finding `json:"accepted,omitempty"`
}

// Notes receives remarks that are not findings.
type Notes struct {
	// Important explains why a result is incomplete, or what else to know. Verbose reports what was ignored.
	Important, Verbose func(message string)
}

// Quietly is Validate for generated input: it prints no notes, and its findings have no position.
func Quietly(set *manifest.Set) ValidateResult {
	ignore := func(string) {}
	result := Validate(set, Notes{Important: ignore, Verbose: ignore})

	for _, finding := range slices.Concat(result.Findings, result.Accepted) {
		finding.Location = nil
	}

	return result
}

// ErrorMessages returns the findings that are errors.
func (r ValidateResult) ErrorMessages() []string {
	errs := xslices.Filter(r.Findings, func(finding *Finding) bool { return finding.Severity == SeverityError })

	return xslices.Map(errs, (*Finding).String)
}

// Validate runs admission's checks on every object, and renders and checks every machine's config. A problem that
// blocks only new machines is an error in a live set, but a warning in files, which do not show what nodes run.
func Validate(set *manifest.Set, notes Notes) ValidateResult {
	found := &Findings{set: set}
	found.AddProblems()
	found.checkObjects()

	result := ValidateResult{Machines: []string{}}

	// Render only if every object is valid, to avoid follow-on errors in the objects that reference an invalid one.
	if found.Count(SeverityError) == 0 {
		result.Machines = renderAll(set, found, notes)
	} else if n := len(set.Machines) + len(set.MachinePools) + len(set.MachineSets) + len(set.MachineDeployments) + len(set.TalosControlPlanes); n > 0 {
		notes.Important("machine configs are not checked until these errors are fixed")
	}

	found.checkCopiedHosts()
	found.sort()

	for _, remark := range slices.Compact(slices.Sorted(slices.Values(found.remarks))) {
		notes.Important(remark)
	}

	isAccepted := func(finding *Finding) bool { return finding.Accepted }
	result.Accepted = xslices.Filter(found.all, isAccepted)
	found.all = slices.DeleteFunc(found.all, isAccepted)

	for _, finding := range result.Accepted {
		notes.Verbose("accepted: " + finding.String())
	}

	result.Findings = slices.Concat([]*Finding{}, found.all)
	result.Errors, result.Warnings = found.Count(SeverityError), found.Count(SeverityWarning)
	result.Valid = result.Errors == 0

	return result
}

// Subjects returns the machines in the set and adds their unresolved references to the findings.
func (fs *Findings) Subjects(ignored func(message string)) []*inventory.Subject {
	subjects, others, err := inventory.Subjects(fs.set)
	for _, missing := range inventory.MissingErrors(err) {
		fs.Add(Finding{Severity: SeverityError, Object: &missing.From, Path: missing.Field, Message: missing.Error()}, "")
	}

	for _, other := range others {
		ignored(fmt.Sprintf("%s has no configRef to an Ichor kind and is ignored", other))
	}

	return subjects
}

// AddUnchecked adds an error for each Cluster in files that has no machine in subjects, unless an earlier error may be
// the cause. Another provider's Cluster only gets a note, provided that the input also has Ichor's machines.
func (fs *Findings) AddUnchecked(subjects []*inventory.Subject, note func(message string)) {
	if fs.set.Live || fs.Count(SeverityError) > 0 {
		return
	}

	for _, cluster := range fs.set.Clusters {
		ref := manifest.RefTo(machineconfig.KindCluster, cluster)
		ofOtherProvider := strings.HasSuffix(controlPlaneGroup(fs.set, cluster), clusterv1.GroupVersion.Group)

		switch {
		case slices.ContainsFunc(subjects, func(s *inventory.Subject) bool { return s.Cluster == cluster }):
		case ofOtherProvider && len(subjects) > 0:
			note(fmt.Sprintf("%s belongs to another provider and is not checked", ref))
		default:
			fs.Add(Finding{Severity: SeverityError, Object: &ref, Message: "no machine config is checked, because the input has no machine of this Cluster " +
				"that Ichor manages: add its control plane, workers or ClusterClass, correct the references to them, or leave the Cluster out"}, "")
		}
	}
}

// controlPlaneGroup returns the API group of a Cluster's control plane, from its ClusterClass if the set has that.
func controlPlaneGroup(set *manifest.Set, cluster *clusterv1.Cluster) string {
	key := cluster.GetClassKey()
	if class := manifest.Find(set.ClusterClasses, key.Namespace, key.Name); class != nil {
		group, _, _ := strings.Cut(class.Spec.ControlPlane.TemplateRef.APIVersion, "/")

		return group
	}

	return cluster.Spec.ControlPlaneRef.APIGroup
}

// renderAll renders every machine and returns the names of those without errors.
func renderAll(set *manifest.Set, found *Findings, notes Notes) []string {
	subjects := found.Subjects(notes.Verbose)
	complete := found.Count(SeverityError) == 0

	found.AddUnchecked(subjects, notes.Important)

	if complete && len(subjects) == 0 {
		notes.Important("the input has no machines, so no complete config is checked: add the files of the Cluster and its machines with -f")
	}

	renderer := inventory.NewRenderer(set)
	renderer.AllowMissing = true
	renderer.Placeholders = true
	renderer.Proposed = true
	renderer.FirstInstall = true

	for namespace, patches := range renderer.AllPatches() {
		found.addPatches(namespace, patches)
	}

	names := []string{}
	parser := configchange.NewParser()

	for outcome := range renderer.RenderAll(subjects, true) {
		subject := outcome.Subject
		rendered := outcome.Result

		found.AddSamples(rendered)

		for _, missing := range rendered.Missing {
			absent := manifest.Ref{Kind: missing.Object.Kind, Namespace: missing.Ref.Namespace, Name: missing.Object.Name}
			found.Add(Finding{Severity: SeverityWarning, Object: &missing.Ref, Path: missing.Field, Message: missing.Message, Absent: absent}, "")
		}

		if outcome.Err != nil {
			found.AddRender(subject, outcome.Err)

			continue
		}

		names = append(names, subject.Machine.Name)
		found.AddWarnings(subject, rendered)
		found.checkVersions(subject, rendered, parser)
		found.checkReleases(subject, rendered)
		found.checkHost(subject, rendered)
		found.checkReplicas(subject, rendered)

		for _, source := range rendered.Provenance.Ineffective {
			if source.Kind == machineconfig.KindTalosConfigPatch {
				ref, path := subject.Object(source)
				found.warn(ref, path, subject.Machine.Name, "changes nothing: the values are already set, or the deleted fields do not exist")
			}
		}
	}

	// An object that appears unused may target a machine whose references could not be resolved.
	if complete {
		found.warnUnused(subjects)
	}

	slices.Sort(names)

	return names
}
