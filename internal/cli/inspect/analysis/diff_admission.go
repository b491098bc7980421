// SPDX-License-Identifier: Apache-2.0

package analysis

import (
	"fmt"
	"slices"

	"github.com/siderolabs/gen/xslices"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/load/inventory"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/cli/load/topology"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/validation"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// editedTemplates returns Ichor's templates whose spec changes under the same name.
func editedTemplates(before, after *manifest.Set) []manifest.Ref {
	return slices.Concat(
		edited(inventory.KindTalosConfigTemplate, before.TalosConfigTemplates, after.TalosConfigTemplates,
			func(template *bootstrapv1.TalosConfigTemplate) any { return template.Spec }),
		edited("TalosControlPlaneTemplate", before.TalosControlPlaneTemplates, after.TalosControlPlaneTemplates,
			func(template *controlplanev1.TalosControlPlaneTemplate) any { return template.Spec }),
	)
}

func edited[S any, T interface {
	*S
	metav1.Object
}](kind string, before, after []T, spec func(T) any) (refs []manifest.Ref) {
	for _, object := range after {
		if old := manifest.Find(before, object.GetNamespace(), object.GetName()); old != nil && !equality.Semantic.DeepEqual(spec(old), spec(object)) {
			refs = append(refs, manifest.RefTo(kind, object))
		}
	}

	return refs
}

// rejections lists the updates of a machine's objects that the API server would reject. contract is the running one.
func (c *fileComparison) rejections(old, subject *inventory.Subject, contract string) []string {
	notes := rejectionNotes(manifest.RefTo(machineconfig.KindCluster, subject.Cluster), changeOfTopology(old, subject))

	for _, template := range c.editedTemplates {
		if dependsOn(subject, template) {
			notes = append(notes, rejectionNotes(template, validation.ChangeOfTemplate())...)
		}
	}

	was, is := old.TalosConfig, subject.TalosConfig
	if subject.Ref.Kind != machineconfig.KindMachine || was.Name != is.Name {
		return notes
	}

	errs := validation.ChangeOfRenderedConfig(was.Spec, is.Spec, contract)

	// The CRD enforces this rule, not the webhook, so it is repeated here.
	if !slices.Equal(was.Spec.AddressClaims, is.Spec.AddressClaims) {
		errs = append(errs, field.Forbidden(field.NewPath("spec", "addressClaims"), "is immutable: replace the Machine"))
	}

	return append(notes, rejectionNotes(manifest.RefTo(machineconfig.KindTalosConfig, is), errs)...)
}

// unusedEdits reports the edited templates that no existing machine depends on.
func (c *fileComparison) unusedEdits(compared []*inventory.Subject) (diffs []MachineDiff) {
	for _, template := range c.editedTemplates {
		if !slices.ContainsFunc(compared, func(subject *inventory.Subject) bool { return dependsOn(subject, template) }) {
			diffs = append(diffs, MachineDiff{Object: template, Effect: EffectImpossible, Notes: rejectionNotes(template, validation.ChangeOfTemplate())})
		}
	}

	return diffs
}

// dependsOn reports whether a machine uses a template. Every template of its ClusterClass counts.
func dependsOn(subject *inventory.Subject, template manifest.Ref) bool {
	if class := subject.Resolution.Class; class != nil && topology.Uses(class, template.Kind, template.Namespace, template.Name) {
		return true
	}

	return template == manifest.Ref{Kind: inventory.KindTalosConfigTemplate, Namespace: subject.Ref.Namespace, Name: subject.Template}
}

func rejectionNotes(object manifest.Ref, errs field.ErrorList) []string {
	return xslices.Map(errs, func(err *field.Error) string {
		return fmt.Sprintf("the update of %s is rejected: %s: %s", object, err.Field, err.Detail)
	})
}

// changeOfTopology returns the errors that Cluster API's webhook would report for a new spec.topology.version.
func changeOfTopology(old, subject *inventory.Subject) field.ErrorList {
	if old.Resolution.Class == nil || subject.Resolution.Class == nil {
		return nil
	}

	path := field.NewPath("spec", "topology", "version")
	running, _ := version.ParseKubernetes(topology.VersionOf(old.Cluster))
	wanted, _ := version.ParseKubernetes(topology.VersionOf(subject.Cluster))

	switch {
	case running.IsZero() || wanted.IsZero():
		return nil // Rendering reports an invalid version.
	case wanted.Compare(running) < 0:
		return field.ErrorList{field.Forbidden(path, fmt.Sprintf("cannot be decreased: set %s or newer", running))}
	case wanted.Minor() > running.Minor()+1 && !chainsUpgrades(subject):
		return field.ErrorList{field.Forbidden(path, "cannot skip a minor version, unless the ClusterClass lists kubernetesVersions")}
	default:
		return nil
	}
}

// chainsUpgrades reports whether Cluster API takes the machine's cluster through each minor version.
func chainsUpgrades(subject *inventory.Subject) bool {
	class := subject.Resolution.Class

	return class != nil && (len(class.Spec.KubernetesVersions) > 0 || class.Spec.Upgrade.External.GenerateUpgradePlanExtension != "")
}
