// SPDX-License-Identifier: Apache-2.0

package analysis

import (
	"fmt"
	"slices"
	"time"

	"github.com/siderolabs/gen/xslices"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/load/inventory"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/nodeops/inplace"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// groupRollout is what an owner does with its Machines after an edit.
type groupRollout struct {
	treatment controlplane.Treatment

	// causes name what has changed.
	causes []string

	// surges is true if Cluster API replaces one Machine before it updates the others in place.
	surges bool

	notes []string
}

// rolloutOf predicts the rollout of the group that a subject stands for. contract is that of its running machines.
func (c *fileComparison) rolloutOf(old, subject *inventory.Subject, all []*inventory.Subject, contract string) groupRollout {
	r := groupRollout{causes: templateChanges(old, subject)}

	switch kind := subject.Owner().Kind; {
	case kind == machineconfig.KindMachine || len(r.causes) == 0:
		return groupRollout{}
	case kind == inventory.KindTalosControlPlane:
		c.predictControlPlane(&r, old, subject, contract)
	case kind == inventory.KindMachineSet || old.Replicas == 0 || subject.Replicas == 0:
		r.treatment = controlplane.OnDelete
	case kind == machineconfig.KindMachinePool:
		r.treatment = controlplane.Replace
		r.notes = []string{"the infrastructure provider decides when it replaces the instances of a MachinePool"}
	default:
		c.predictDeployment(&r, old, subject, all)
	}

	return r
}

func templateChanges(old, subject *inventory.Subject) (causes []string) {
	add := func(changed bool, cause string) {
		if changed {
			causes = append(causes, cause)
		}
	}

	add(templateVersion(old) != templateVersion(subject), "Kubernetes version")
	add(old.Template != subject.Template || !equality.Semantic.DeepEqual(old.TalosConfig.Spec, subject.TalosConfig.Spec), "bootstrap config")
	add(old.Infrastructure != subject.Infrastructure, "infrastructure template")
	add(old.FailureDomain != subject.FailureDomain, "failure domain")
	add(hasNewRolloutAfter(old, subject), "rollout.after "+subject.RolloutAfter.UTC().Format(time.RFC3339))

	return causes
}

// templateVersion returns the Kubernetes version in the template of a subject's owner, which Cluster API compares.
func templateVersion(subject *inventory.Subject) string {
	if subject.FollowsControlPlane {
		return ""
	}

	return subject.Machine.KubernetesVersion
}

// hasNewRolloutAfter reports whether spec.rollout.after has moved to a later time, which triggers a rollout then.
func hasNewRolloutAfter(old, subject *inventory.Subject) bool {
	after := subject.RolloutAfter.Time

	return controlplane.RolloutIsDue(after, old.RolloutAfter.Time, after)
}

// predictControlPlane fills in r by running the planner on a made-up Machine that was created from the earlier spec.
func (c *fileComparison) predictControlPlane(r *groupRollout, old, subject *inventory.Subject, contract string) {
	template := old.Infrastructure
	if same, _ := c.sameInfrastructureSpec(old, subject); same {
		template = subject.Infrastructure
	}

	stored := controlplane.Stored{
		Machine: &clusterv1.Machine{
			ObjectMeta: metav1.ObjectMeta{CreationTimestamp: old.RolloutAfter}, Spec: clusterv1.MachineSpec{Version: old.ControlPlane.Spec.Version},
		},
		Config: old.TalosConfig, Contract: contract,
		InfrastructureAnnotations: map[string]string{
			clusterv1.TemplateClonedFromNameAnnotation:      template.Name,
			clusterv1.TemplateClonedFromGroupKindAnnotation: template.GroupKind().String(),
		},
	}

	spec := &subject.ControlPlane.Spec
	differences := controlplane.Differences(spec, stored, subject.RolloutAfter.Time)

	if r.treatment = controlplane.TreatmentOf(spec, differences); r.treatment == controlplane.Stuck {
		fixed := slices.DeleteFunc(differences, func(d controlplane.Difference) bool { return d.InPlace })
		r.notes = []string{fmt.Sprintf("%s cannot change in place: delete the Machines one by one, or set spec.rollout.strategy.inPlace.fallback to Replace",
			prose.Names(xslices.Map(fixed, func(d controlplane.Difference) string { return "spec." + d.Field })))}
	}
}

func (c *fileComparison) predictDeployment(r *groupRollout, old, subject *inventory.Subject, all []*inventory.Subject) {
	owner := subject.Owner()
	spec := &manifest.Find(c.after.set.MachineDeployments, owner.Namespace, owner.Name).Spec
	strategy := spec.Rollout.Strategy

	switch {
	case strategy.Type == clusterv1.OnDeleteMachineDeploymentStrategyType:
		r.treatment = controlplane.OnDelete
	case !c.keepsInfrastructure(old, subject) || !c.extensionAccepts(old, subject, all, spec.Template.Labels):
		r.treatment = controlplane.Replace
	case c.servedWorkers != nil || enablesExtension(c.after.set, owner.Namespace):
		r.treatment = controlplane.InPlace
		r.surges = needsSurge(strategy.RollingUpdate, subject.Replicas)
	default:
		r.treatment = controlplane.Replace
		r.notes = []string{fmt.Sprintf("in-place updates would keep the Machines; if they are enabled, as they are under up, add Namespace %s with its label %s to the input",
			owner.Namespace, controlplanev1.InPlaceUpdatesLabel)}
	}
}

func enablesExtension(set *manifest.Set, namespace string) bool {
	return slices.ContainsFunc(set.All(), func(object *manifest.Object) bool {
		return object.Kind == "Namespace" && object.Name == namespace && object.Unstructured().GetLabels()[controlplanev1.InPlaceUpdatesLabel] == "Enabled"
	})
}

// keepsInfrastructure reports whether the infrastructure machines can stay, which an in-place update requires.
func (c *fileComparison) keepsInfrastructure(old, subject *inventory.Subject) bool {
	sameSpec, _ := c.sameInfrastructureSpec(old, subject)

	return (sameSpec || old.Infrastructure == subject.Infrastructure) && old.FailureDomain == subject.FailureDomain && !hasNewRolloutAfter(old, subject)
}

// extensionAccepts predicts the answer of the runtime extension for the subject's MachineDeployment.
func (c *fileComparison) extensionAccepts(old, subject *inventory.Subject, all []*inventory.Subject, templateLabels map[string]string) bool {
	if subject.ControlPlane == nil {
		return false
	}

	update := inplace.Update{Current: &old.TalosConfig.Spec, Desired: &subject.TalosConfig.Spec, Labels: templateLabels}

	if c.servedWorkers != nil {
		update.Workers = c.servedWorkers(subject.Owner())

		return inplace.Accepts(subject.ControlPlane, update)
	}

	for _, each := range all {
		if each.Owner() == subject.Owner() {
			update.Workers = append(update.Workers, inplace.Worker{Labels: each.Machine.Labels})
		}
	}

	// Files do not show whether node operations are enabled, so assume so. If they are not, no more Machines are replaced.
	activated := subject.ControlPlane.DeepCopy()
	metav1.SetMetaDataAnnotation(&activated.ObjectMeta, controlplanev1.NodeOperationsAnnotation, controlplanev1.NodeOperationsEnabledValue)

	return inplace.Accepts(activated, update)
}

// sameInfrastructureSpec compares the content of the infrastructure templates, if both are in the input.
func (c *fileComparison) sameInfrastructureSpec(old, subject *inventory.Subject) (same, known bool) {
	was := c.before.set.Referenced(old.Infrastructure.GroupKind(), old.Ref.Namespace, old.Infrastructure.Name)
	is := c.after.set.Referenced(subject.Infrastructure.GroupKind(), subject.Ref.Namespace, subject.Infrastructure.Name)

	if was == nil || is == nil || was.GVK != is.GVK {
		return false, false
	}

	return equality.Semantic.DeepEqual(was.Unstructured().Object["spec"], is.Unstructured().Object["spec"]), true
}

// needsSurge reports whether no Machine may be unavailable. By default, maxSurge is 1 and maxUnavailable is 0.
func needsSurge(limits clusterv1.MachineDeploymentRolloutStrategyRollingUpdate, replicas int32) bool {
	scale := func(limit *intstr.IntOrString, unset int32, roundUp bool) int {
		// Cluster API rejects an invalid percentage.
		count, _ := intstr.GetScaledValueFromIntOrPercent(new(ptr.Deref(limit, intstr.FromInt32(unset))), int(max(replicas, 1)), roundUp)

		return count
	}

	return scale(limits.MaxUnavailable, 0, false) == 0 && scale(limits.MaxSurge, 1, true) > 0
}
