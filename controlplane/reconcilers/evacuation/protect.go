// SPDX-License-Identifier: Apache-2.0

package evacuation

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/longhornapi"
	"github.com/maesh-dev/ichor/internal/controller/objects"
)

const (
	preDrainHook     = controlplanev1.StoragePreDrainHookAnnotation
	preTerminateHook = controlplanev1.StoragePreTerminateHookAnnotation

	// standbyValue marks the pre-drain hook of a cluster with no known data. It holds a deletion for one more search.
	standbyValue = "standby"

	// uncheckedValue takes its place until a search has succeeded.
	uncheckedValue = "unchecked"

	// drainOrder places Longhorn's pods after all others, whose default order is 0.
	drainOrder int32 = 10000
)

func hasAnyHook(machine *clusterv1.Machine) bool {
	return metav1.HasAnnotation(machine.ObjectMeta, preDrainHook) || metav1.HasAnnotation(machine.ObjectMeta, preTerminateHook)
}

// onStandby reports whether the Machine has only the standby hook, which holds its deletion for one search for data.
func onStandby(machine *clusterv1.Machine) bool {
	value := machine.Annotations[preDrainHook]

	return (value == standbyValue || value == uncheckedValue) && !metav1.HasAnnotation(machine.ObjectMeta, preTerminateHook)
}

func hasFullHooks(machine *clusterv1.Machine) bool { return hasAnyHook(machine) && !onStandby(machine) }

// syncHooks sets each Machine's deletion hooks. One that may have data (protected) gets both. A standby Machine has
// none so far, and gets only the pre-drain hook, so that its deletion waits for one more search for volumes. That hook
// reads "unchecked" until a search has succeeded.
func (r *Reconciler) syncHooks(ctx context.Context, seen *observation) error {
	var errs []error

	for _, machine := range seen.protected {
		errs = append(errs, setHooks(ctx, r.Client, machine, true, preDrainHook, preTerminateHook))
	}

	for _, machine := range seen.standby {
		switch {
		case seen.searchErr == nil && machine.Annotations[preDrainHook] != standbyValue:
			errs = append(errs, patchHooks(ctx, r.Client, machine, map[string]*string{preDrainHook: new(standbyValue)}))
		case !hasAnyHook(machine):
			errs = append(errs, patchHooks(ctx, r.Client, machine, map[string]*string{preDrainHook: new(uncheckedValue)}))
		}
	}

	for _, machine := range seen.unprotected {
		errs = append(errs, setHooks(ctx, r.Client, machine, false, preDrainHook, preTerminateHook))
	}

	return errors.Join(errs...)
}

// setHooks adds the hook annotations if present is true, and otherwise removes them. It patches without an optimistic
// lock, which would keep conflicting with Cluster API's frequent writes to a new Machine.
func setHooks(ctx context.Context, c client.Client, machine *clusterv1.Machine, present bool, hooks ...string) error {
	if !slices.ContainsFunc(hooks, func(hook string) bool { return metav1.HasAnnotation(machine.ObjectMeta, hook) != present }) {
		return nil
	}

	// Name each key: a computed patch drops the whole map with its last key, including keys that the cache lacks.
	values := map[string]*string{}
	for _, hook := range hooks {
		values[hook] = nil
		if present {
			values[hook] = new("")
		}
	}

	if !present && !machine.DeletionTimestamp.IsZero() {
		values[controlplanev1.DrainAllowedAnnotation] = new("")
	}

	return patchHooks(ctx, c, machine, values)
}

func patchHooks(ctx context.Context, c client.Client, machine *clusterv1.Machine, values map[string]*string) error {
	if err := objects.Annotate(ctx, c, machine.DeepCopy(), values); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("update storage hooks of Machine %s: %w", machine.Name, err)
	}

	return nil
}

// ensureDrainRule makes Cluster API drain Longhorn's pods last, because the other pods need them to detach their
// volumes. It leaves an existing rule unchanged.
func (r *Reconciler) ensureDrainRule(ctx context.Context, seen *observation) error {
	if seen.memo.hasDrainRule || len(seen.protected) == 0 {
		return nil
	}

	rule := drainRule(seen.cluster)
	if err := controllerutil.SetOwnerReference(seen.cluster, rule, r.Client.Scheme()); err != nil {
		return err
	}

	err := r.APIReader.Get(ctx, client.ObjectKeyFromObject(rule), &clusterv1.MachineDrainRule{})
	if apierrors.IsNotFound(err) {
		err = client.IgnoreAlreadyExists(r.Client.Create(ctx, rule))
	}

	if err != nil {
		return fmt.Errorf("create MachineDrainRule %s: %w", rule.Name, err)
	}

	seen.memo.hasDrainRule = true

	return nil
}

func drainRule(cluster *clusterv1.Cluster) *clusterv1.MachineDrainRule {
	labels := map[string]string{clusterv1.ClusterNameLabel: cluster.Name}
	pods := func(key string, values ...string) clusterv1.MachineDrainRulePodSelector {
		return clusterv1.MachineDrainRulePodSelector{Selector: &metav1.LabelSelector{
			MatchExpressions: []metav1.LabelSelectorRequirement{{Key: key, Operator: metav1.LabelSelectorOpIn, Values: values}},
		}}
	}

	return &clusterv1.MachineDrainRule{
		ObjectMeta: metav1.ObjectMeta{Namespace: cluster.Namespace, Name: cluster.Name + "-longhorn", Labels: maps.Clone(labels)},
		Spec: clusterv1.MachineDrainRuleSpec{
			Drain:    clusterv1.MachineDrainRuleDrainConfig{Behavior: clusterv1.MachineDrainRuleDrainBehaviorDrain, Order: new(drainOrder)},
			Machines: []clusterv1.MachineDrainRuleMachineSelector{{Selector: &metav1.LabelSelector{MatchLabels: labels}}},
			Pods: []clusterv1.MachineDrainRulePodSelector{
				pods(longhornapi.ComponentLabel, "instance-manager", "share-manager"), pods("app", "csi-attacher", "csi-provisioner"),
			},
		},
	}
}
