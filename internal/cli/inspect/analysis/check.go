// SPDX-License-Identifier: Apache-2.0

package analysis

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/siderolabs/gen/xslices"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/load/inventory"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/targeting"
	"github.com/maesh-dev/ichor/internal/core/text/suggest"
	"github.com/maesh-dev/ichor/internal/core/validation"
)

// checkObjects runs the webhooks' validation, but leaves patch documents to rendering, which also names the machines.
func (fs *Findings) checkObjects() {
	validateEach(fs, machineconfig.KindTalosClusterConfig, fs.set.TalosClusterConfigs, validation.TalosClusterConfig)
	validateEach(fs, machineconfig.KindTalosConfigPatch, fs.set.TalosConfigPatches, validation.TalosConfigPatchTargets)
	validateEach(fs, machineconfig.KindTalosStorage, fs.set.TalosStorages, validation.TalosStorage)
	validateEach(fs, machineconfig.KindTalosConfig, fs.set.TalosConfigs, validation.TalosConfig)
	validateEach(fs, inventory.KindTalosControlPlane, fs.set.TalosControlPlanes, validation.TalosControlPlane)
	validateEach(fs, "TalosControlPlaneTemplate", fs.set.TalosControlPlaneTemplates, validation.TalosControlPlaneTemplate)
	validateEach(fs, inventory.KindTalosConfigTemplate, fs.set.TalosConfigTemplates, validation.TalosConfigTemplate)
}

// validateEach adds the validation results of the objects of one kind, except the warnings that rendering also reports.
func validateEach[T metav1.Object](fs *Findings, kind string, objects []T, validate func(T) validation.Report) {
	for _, object := range objects {
		ref := manifest.RefTo(kind, object)
		report := validate(object)

		for _, fault := range report.Faults {
			fs.Add(Finding{Severity: SeverityError, Object: &ref, Path: fault.Field, Document: fault.Document, Field: fault.Pointer, Message: fault.Message}, "")
		}

		for _, warning := range report.Warnings {
			fs.warn(ref, warning.Field, "", "%s", warning.Message)
		}
	}
}

// checkReplicas warns if a template with several replicas has a static address, which all of them would get.
func (fs *Findings) checkReplicas(subject *inventory.Subject, rendered inventory.Result) {
	if !subject.IsTemplate() || subject.Replicas < 2 {
		return
	}

	for _, address := range rendered.ExclusiveAddresses() {
		allocated := slices.ContainsFunc(rendered.Samples, func(sample inventory.Sample) bool { return sample.Value == address.String() })
		if !allocated {
			fs.warn(subject.Ref, "spec.replicas", "", "all %d replicas get the static address %s: use DHCP, or give each its own with addressClaims",
				subject.Replicas, address)
		}
	}
}

// warnUnused warns about objects that apply to no machine in the input. It does nothing if the input has no Cluster.
func (fs *Findings) warnUnused(subjects []*inventory.Subject) {
	if len(fs.set.Clusters) == 0 {
		return
	}

	for _, config := range fs.set.TalosClusterConfigs {
		if !fs.targetsCluster(config.Spec.ClusterTargeting, config.Namespace) {
			fs.warn(manifest.RefTo(machineconfig.KindTalosClusterConfig, config), "spec", "",
				"targets no Cluster in the input%s", fs.unknownClusterHint(config.Spec.ClusterTargeting, config.Namespace))
		}
	}

	for _, controlPlane := range fs.set.TalosControlPlanes {
		if inventory.ClusterOf(fs.set, controlPlane) == nil {
			fs.warn(manifest.RefTo(inventory.KindTalosControlPlane, controlPlane), "", "", "no Cluster in the input has it in spec.controlPlaneRef")
		}
	}

	for _, object := range fs.set.TalosStorages {
		fs.warnUnusedStorage(subjects, object)
	}

	for _, patch := range fs.set.TalosConfigPatches {
		fs.warnUnusedPatch(subjects, patch)
	}

	for _, config := range fs.set.TalosConfigs {
		if !slices.ContainsFunc(subjects, func(s *inventory.Subject) bool { return s.TalosConfig == config }) {
			fs.warn(manifest.RefTo(machineconfig.KindTalosConfig, config), "", "", "no Machine in the input refers to it")
		}
	}

	for _, template := range fs.set.TalosConfigTemplates {
		if !inventory.UsesTemplate(fs.set, template) {
			fs.warn(manifest.RefTo(inventory.KindTalosConfigTemplate, template), "", "", "no MachineDeployment or MachineSet in the input refers to it")
		}
	}
}

func (fs *Findings) warnUnusedStorage(subjects []*inventory.Subject, object *bootstrapv1.TalosStorage) {
	ref := manifest.RefTo(machineconfig.KindTalosStorage, object)

	var governing []string

	for _, subject := range subjects {
		if selectsAnyMachine([]*inventory.Subject{subject}, object.Namespace, object.Spec.ClusterTargeting, object.Spec.MachineTargeting, "") {
			first, _ := storage.Select(subject.Cluster, manifest.In(fs.set.TalosStorages, object.Namespace), subject.Machine.Labels) // Rendering reports the error.
			governing = append(governing, cmp.Or(first, object).Name)
		}
	}

	switch {
	case len(governing) == 0:
		fs.warn(ref, "spec", "", "selects no machine in the input%s", fs.unknownClusterHint(object.Spec.ClusterTargeting, object.Namespace))
	case !slices.Contains(governing, object.Name):
		fs.warn(ref, "spec", "", "has no effect, because TalosStorage %s comes first by name and governs its machines: "+
			"add the disk to spec.additionalDisks there, or select other machines", governing[0])
	}
}

func (fs *Findings) warnUnusedPatch(subjects []*inventory.Subject, patch *bootstrapv1.TalosConfigPatch) {
	ref := manifest.RefTo(machineconfig.KindTalosConfigPatch, patch)

	namesPatch := func(r bootstrapv1.PatchReference) bool { return r.Name == patch.Name }
	inPatchRefs := slices.ContainsFunc(subjects, func(s *inventory.Subject) bool {
		return s.Ref.Namespace == patch.Namespace && slices.ContainsFunc(s.TalosConfig.Spec.PatchRefs, namesPatch)
	})

	switch {
	case inPatchRefs: // The patch is used.
	case patch.Spec.ClusterName == "" && patch.Spec.ClusterSelector == nil:
		fs.warn(ref, "spec", "", "has neither clusterName nor clusterSelector, and no TalosConfig in the input has it in spec.patchRefs: it applies to no machine")
	case !selectsAnyMachine(subjects, patch.Namespace, patch.Spec.ClusterTargeting, patch.Spec.MachineTargeting, patch.Spec.Role):
		fs.warn(ref, "spec", "", "selects no machine in the input%s", fs.unknownClusterHint(patch.Spec.ClusterTargeting, patch.Namespace))
	}
}

func (fs *Findings) targetsCluster(target bootstrapv1.ClusterTargeting, namespace string) bool {
	return slices.ContainsFunc(fs.set.Clusters, func(c *clusterv1.Cluster) bool { return targeting.Matches(target, namespace, c) })
}

// unknownClusterHint returns a message suffix if clusterName matches no Cluster in the input, and otherwise "".
func (fs *Findings) unknownClusterHint(target bootstrapv1.ClusterTargeting, namespace string) string {
	if target.ClusterName == "" || fs.targetsCluster(target, namespace) {
		return ""
	}

	names := xslices.Map(manifest.In(fs.set.Clusters, namespace), func(cluster clusterv1.Cluster) string { return cluster.Name })

	message := fmt.Sprintf(": there is no Cluster %s/%s", namespace, target.ClusterName)

	if near := suggest.Best(target.ClusterName, names); near != "" {
		message += fmt.Sprintf("; did you mean clusterName: %s?", near)
	}

	return message
}

// selectsAnyMachine reports whether an object applies to any of the machines. Invalid selectors are reported elsewhere.
func selectsAnyMachine(subjects []*inventory.Subject, namespace string, clusters bootstrapv1.ClusterTargeting, machines bootstrapv1.MachineTargeting, role bootstrapv1.MachineRole) bool {
	selects := targeting.Machines(machines)

	return slices.ContainsFunc(subjects, func(subject *inventory.Subject) bool {
		inCluster, clusterErr := targeting.Cluster(clusters, namespace, subject.Cluster)
		selected, machineErr := selects(subject.Machine.Labels)
		hasRole := role == "" || role == subject.Machine.Role()

		return cmp.Or(clusterErr, machineErr) == nil && inCluster && selected && hasRole
	})
}

// sort orders findings by input file, document and line. Findings without a location come last.
func (fs *Findings) sort() {
	files := fs.set.FileNames()

	slices.SortStableFunc(fs.all, func(a, b *Finding) int {
		switch {
		case a.Location == nil && b.Location == nil:
			return cmp.Compare(a.Message, b.Message)
		case a.Location == nil:
			return 1
		case b.Location == nil:
			return -1
		}

		return cmp.Or(
			cmp.Compare(slices.Index(files, a.Location.File), slices.Index(files, b.Location.File)),
			cmp.Compare(a.Location.Document, b.Location.Document),
			cmp.Compare(a.Location.Line, b.Location.Line),
			cmp.Compare(fmt.Sprint(a), fmt.Sprint(b)),
		)
	})
}
