// SPDX-License-Identifier: Apache-2.0

package uninstall

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/util/retry"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/console"
	"github.com/maesh-dev/ichor/internal/core/replacement"
)

// Options configure the uninstall-hooks command.
type Options struct {
	// Cluster limits the command to the objects of one Cluster.
	Cluster string

	AllNamespaces, DryRun, IncludeDeleting bool
}

// Run removes the hooks and finalizers in a management cluster, and prints each change.
func (o *Options) Run(ctx context.Context, c client.Client, namespace string, out io.Writer) error {
	// Unregister first: an unreachable extension stops Cluster API's webhooks, without which no Machine can be changed.
	if o.AllNamespaces && o.Cluster == "" {
		if err := o.unregisterExtension(ctx, c, out); err != nil {
			return err
		}
	}

	return errors.Join(o.removeAll(ctx, c, namespace, out), o.removeFinalizers(ctx, c, namespace, out))
}

func (o *Options) removeAll(ctx context.Context, c client.Client, namespace string, out io.Writer) error {
	scope := "namespace " + namespace
	if o.AllNamespaces {
		namespace = metav1.NamespaceAll
		scope = "any namespace"
	}

	list := &clusterv1.MachineList{}
	if err := c.List(ctx, list, client.InNamespace(namespace)); err != nil {
		return fmt.Errorf("list Machines in the management cluster: %w", err)
	}

	machines := slices.DeleteFunc(list.Items, func(m clusterv1.Machine) bool {
		return len(holds(&m)) == 0 || (o.Cluster != "" && m.Spec.ClusterName != o.Cluster)
	})
	if len(machines) == 0 {
		_, err := fmt.Fprintf(out, "No matching Machine in %s has Ichor's hooks\n", scope)

		return err
	}

	var skipped []error

	for i := range machines {
		key := client.ObjectKeyFromObject(&machines[i])

		err := retry.RetryOnConflict(retry.DefaultRetry, func() error { return o.remove(ctx, c, key, out) })
		if _, skip := errors.AsType[*console.FindingError](err); skip {
			skipped = append(skipped, err)
		} else if client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("remove the hooks of Machine %s: %w", key, err)
		}
	}

	return errors.Join(skipped...)
}

func (o *Options) remove(ctx context.Context, c client.Client, key client.ObjectKey, out io.Writer) error {
	machine := &clusterv1.Machine{}
	if err := c.Get(ctx, key, machine); err != nil {
		return err
	}

	if !machine.DeletionTimestamp.IsZero() && !o.IncludeDeleting {
		return console.Finding(fmt.Errorf("skipped Machine %s, which is being deleted: move its volumes and etcd member, then use --include-deleting", key))
	}

	hooks := holds(machine)
	verb := "would remove"

	if !o.DryRun {
		patch := client.MergeFromWithOptions(machine.DeepCopy(), client.MergeFromWithOptimisticLock{})
		for _, hook := range hooks {
			delete(machine.Annotations, hook)
		}

		if err := c.Patch(ctx, machine, patch); err != nil {
			return err
		}

		verb = "removed"
	}

	_, err := fmt.Fprintf(out, "Machine %s: %s %s\n", key, verb, strings.Join(hooks, ", "))

	return err
}

// holds returns the annotations with which Ichor holds up a Machine's deletion or move.
func holds(machine *clusterv1.Machine) []string {
	found := Hooks(machine)

	if metav1.HasAnnotation(machine.ObjectMeta, controlplanev1.DeletionGuardAnnotation) {
		found = append(found, controlplanev1.DeletionGuardAnnotation)
	}

	if machine.Annotations[controlplanev1.BlockMoveAnnotation] == controlplanev1.BlockMoveValue {
		found = append(found, controlplanev1.BlockMoveAnnotation)
	}

	for _, key := range []string{clusterv1.DeleteMachineAnnotation, clusterv1.MachineSkipRemediationAnnotation} {
		if machine.Annotations[key] == replacement.Mark {
			found = append(found, key)
		}
	}

	return found
}

// Hooks returns the annotations of Ichor's deletion hooks that a Machine has.
func Hooks(machine *clusterv1.Machine) []string {
	return xslices.Filter([]string{
		controlplanev1.GatesHookAnnotation, controlplanev1.StoragePreDrainHookAnnotation,
		controlplanev1.StoragePreTerminateHookAnnotation, controlplanev1.PreTerminateHookAnnotation, controlplanev1.AfterRebootHookAnnotation,
	}, func(hook string) bool { return metav1.HasAnnotation(machine.ObjectMeta, hook) })
}

// extensionService is the Service of the control-plane manager, which serves the runtime extension.
const extensionService = "ichor-controlplane-webhook-service"

// unregisterExtension deletes Ichor's ExtensionConfigs. Cluster API's core manager cannot start if one is unreachable.
func (o *Options) unregisterExtension(ctx context.Context, c client.Client, out io.Writer) error {
	list := &unstructured.UnstructuredList{}
	list.SetAPIVersion("runtime.cluster.x-k8s.io/v1beta2")
	list.SetKind("ExtensionConfigList")

	if err := c.List(ctx, list); err != nil && !meta.IsNoMatchError(err) {
		return fmt.Errorf("list ExtensionConfigs in the management cluster: %w", err)
	}

	for i := range list.Items {
		config := &list.Items[i]
		verb := "would delete"
		if service, _, _ := unstructured.NestedString(config.Object, "spec", "clientConfig", "service", "name"); service != extensionService {
			continue
		}

		if !o.DryRun {
			if err := c.Delete(ctx, config); client.IgnoreNotFound(err) != nil {
				return fmt.Errorf("delete ExtensionConfig %s: %w", config.GetName(), err)
			}

			verb = "deleted"
		}

		if _, err := fmt.Fprintf(out, "ExtensionConfig %s: %s\n", config.GetName(), verb); err != nil {
			return err
		}
	}

	return nil
}
