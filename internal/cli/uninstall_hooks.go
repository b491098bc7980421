// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"k8s.io/client-go/util/retry"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

type uninstallHooks struct {
	connection                             connection
	cluster                                string
	allNamespaces, dryRun, includeDeleting bool
}

func newUninstallHooksCommand(streams genericiooptions.IOStreams) *cobra.Command {
	u := &uninstallHooks{}
	command := &cobra.Command{
		Use:   "uninstall-hooks",
		Short: "Remove Ichor's deletion hooks from Machines after uninstalling Ichor",
		Long: `Remove Ichor's storage, gate, after-reboot and etcd deletion hooks from the Machines of a management cluster.

Run it after removing the control-plane provider, which would add the hooks again. Afterwards, deleting a Machine
neither evacuates its volumes nor removes its etcd member.

With --all-namespaces and without --cluster, it also deletes the ExtensionConfig of Ichor's runtime extension.

Exit status: 0 done, 1 a Machine that is being deleted was skipped, 2 error.`,
		Example: "  clusterctl ichor uninstall-hooks --all-namespaces --dry-run",
		Args:    cobra.NoArgs,
		RunE: func(command *cobra.Command, _ []string) error {
			c, namespace, err := u.connection.connect()
			if err != nil {
				return err
			}

			return u.uninstall(command.Context(), c, namespace, streams.Out)
		},
	}

	flags := command.Flags()
	flags.StringVar(&u.cluster, "cluster", "", "only change the Machines of this Cluster")
	flags.BoolVarP(&u.allNamespaces, "all-namespaces", "A", false, "change Machines in all namespaces")
	flags.BoolVar(&u.dryRun, "dry-run", false, "list the hooks without removing them")
	flags.BoolVar(&u.includeDeleting, "include-deleting", false, "also release Machines that are being deleted, which can destroy data")
	u.connection = addConnectionFlags(command)

	return command
}

func (u *uninstallHooks) uninstall(ctx context.Context, c client.Client, namespace string, out io.Writer) error {
	// This goes first, because Machines cannot be changed while Cluster API's webhooks are down.
	if u.allNamespaces && u.cluster == "" {
		if err := u.unregisterExtension(ctx, c, out); err != nil {
			return err
		}
	}

	return u.removeAll(ctx, c, namespace, out)
}

func (u *uninstallHooks) removeAll(ctx context.Context, c client.Client, namespace string, out io.Writer) error {
	scope := "namespace " + namespace
	if u.allNamespaces {
		namespace, scope = metav1.NamespaceAll, "any namespace"
	}

	list := &clusterv1.MachineList{}
	if err := c.List(ctx, list, client.InNamespace(namespace)); err != nil {
		return fmt.Errorf("list Machines in the management cluster: %w", err)
	}

	machines := slices.DeleteFunc(list.Items, func(m clusterv1.Machine) bool {
		return len(ichorHooks(&m)) == 0 || (u.cluster != "" && m.Spec.ClusterName != u.cluster)
	})
	if len(machines) == 0 {
		_, err := fmt.Fprintf(out, "No matching Machine in %s has Ichor's hooks\n", scope)

		return err
	}

	var skipped []error

	for i := range machines {
		key := client.ObjectKeyFromObject(&machines[i])

		err := retry.RetryOnConflict(retry.DefaultRetry, func() error { return u.remove(ctx, c, key, out) })
		if _, skip := errors.AsType[*findingError](err); skip {
			skipped = append(skipped, err)
		} else if client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("remove the hooks of Machine %s: %w", key, err)
		}
	}

	return errors.Join(skipped...)
}

func (u *uninstallHooks) remove(ctx context.Context, c client.Client, key client.ObjectKey, out io.Writer) error {
	machine := &clusterv1.Machine{}
	if err := c.Get(ctx, key, machine); err != nil {
		return err
	}

	if !machine.DeletionTimestamp.IsZero() && !u.includeDeleting {
		return &findingError{fmt.Errorf("skipped Machine %s, which is being deleted: move its volumes and etcd member, then use --include-deleting", key)}
	}

	hooks, verb := ichorHooks(machine), "would remove"

	if !u.dryRun {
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

func ichorHooks(machine *clusterv1.Machine) []string {
	return slices.DeleteFunc([]string{
		controlplanev1.GatesHookAnnotation, controlplanev1.StoragePreDrainHookAnnotation,
		controlplanev1.StoragePreTerminateHookAnnotation, controlplanev1.PreTerminateHookAnnotation, controlplanev1.AfterRebootHookAnnotation,
	}, func(hook string) bool { return !metav1.HasAnnotation(machine.ObjectMeta, hook) })
}

// extensionService is the Service of the control-plane manager, which serves the runtime extension.
const extensionService = "ichor-controlplane-webhook-service"

// unregisterExtension deletes the ExtensionConfigs that point to Ichor. Cluster API's core manager does not start while one is unreachable.
func (u *uninstallHooks) unregisterExtension(ctx context.Context, c client.Client, out io.Writer) error {
	list := &unstructured.UnstructuredList{}
	list.SetAPIVersion("runtime.cluster.x-k8s.io/v1beta2")
	list.SetKind("ExtensionConfigList")

	if err := c.List(ctx, list); err != nil && !meta.IsNoMatchError(err) {
		return fmt.Errorf("list ExtensionConfigs in the management cluster: %w", err)
	}

	for i := range list.Items {
		config, verb := &list.Items[i], "would delete"
		if service, _, _ := unstructured.NestedString(config.Object, "spec", "clientConfig", "service", "name"); service != extensionService {
			continue
		}

		if !u.dryRun {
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
