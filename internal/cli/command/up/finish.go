// SPDX-License-Identifier: Apache-2.0

package up

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/command/remedy"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/cli/upstate/consent"
	"github.com/maesh-dev/ichor/internal/cli/upstate/local"
	"github.com/maesh-dev/ichor/internal/core/hosts"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// finish reports what has changed since the run began, and what to do next.
func (r *run) finish(ctx context.Context, before snapshot) error {
	if r.latest.cluster == nil {
		r.printf("\nThe Cluster is deleted. %s has its talosconfig, which you need to reset the retained hosts. Delete that directory afterwards\n", r.State.Dir)

		return nil
	}

	if changed := changesSince(before, r.latest); len(changed) > 0 {
		r.printf("\nChanged:\n  %s\n", strings.Join(changed, "\n  "))
	}

	r.printf("\n%s", r.usage())

	if r.latest.controlPlane.NodeOperationsEnabled() {
		return r.State.Settle()
	}

	r.printf("\nIchor changes no node of an adopted cluster until you allow it.\n")

	if r.Offer(ctx, "Enable node operations? No change is pending.") {
		return remedy.EnableOperations(ctx, r.client, &r.latest.controlPlane)
	}

	r.printf("To allow it, run %s, or add this annotation to the TalosControlPlane:\n\n  %s: %s\n", r.forFolder(prose.Command("enable-operations")),
		controlplanev1.NodeOperationsAnnotation, controlplanev1.NodeOperationsEnabledValue)

	return nil
}

// changesSince returns a line for each kind of change, with the hosts that it has reached.
func changesSince(before, after snapshot) []string {
	changed := map[string][]string{}

	for i := range before.machines {
		// A Machine that waits for a host goes by its own name until it has one.
		host := consent.HostOf(&before.machines[i])
		if after.machineOn(host) == nil && after.machineOf(manifest.Ref{Kind: machineconfig.KindMachine, Name: before.machines[i].Name}) == nil {
			change := "Removed"
			if isRetained(after.host(host)) {
				change = "Retained, without a reset"
			}

			changed[change] = append(changed[change], host)
		}
	}

	for i := range after.machines {
		host := consent.HostOf(&after.machines[i])
		if change := changeOf(host, before, after); change != "" {
			changed[change] = append(changed[change], host)
		}
	}

	return hostLines(changed)
}

func hostLines(changed map[string][]string) []string {
	return xslices.Map(slices.Sorted(maps.Keys(changed)), func(change string) string {
		return change + ": " + strings.Join(slices.Sorted(slices.Values(changed[change])), ", ")
	})
}

// changeOf returns what the run did to the node on the named host, such as "Rebooted", or "" if nothing.
func changeOf(name string, before, after snapshot) string {
	old := before.machineOn(name)
	m := after.machineOn(name)
	host := after.host(name)
	if m == nil || host == nil {
		return ""
	}

	version := after.row(m).Current.Version

	if old == nil || old.Name != m.Name || !old.Status.NodeRef.IsDefined() {
		if record, _ := hosts.RecordOf(host); record.Adopted {
			return "Adopted"
		}

		return "Joined with Talos " + version
	}

	oldState, _ := nodeops.StateOf(old) // The plan reports an unreadable state.
	state, _ := nodeops.StateOf(m)

	switch upgrades := upgradesOf(old, m, before.row(old).Current.Version, version); {
	case state.History.LastOperation == oldState.History.LastOperation:
		return ""
	case upgrades != "":
		return "Upgraded to " + upgrades
	case state.History.AppliedConfig != oldState.History.AppliedConfig:
		return "Reconfigured"
	case state.History.HandledRebootRequest != oldState.History.HandledRebootRequest:
		return "Rebooted"
	default:
		return "Finished an operation"
	}
}

// upgradesOf names the Talos and Kubernetes versions to which a Machine was upgraded in place, or returns "".
func upgradesOf(before, after *clusterv1.Machine, talosBefore, talosAfter string) string {
	var upgrades []string

	if talosBefore != "" && talosBefore != talosAfter {
		upgrades = append(upgrades, "Talos "+talosAfter)
	}

	// An earlier run may have changed spec.version, while the kubelet was only upgraded during this run.
	old, now := before.Status.NodeInfo, after.Status.NodeInfo
	newKubelet := old != nil && now != nil && old.KubeletVersion != now.KubeletVersion
	follows := after.Spec.Version == ""

	switch {
	case newKubelet && (follows || now.KubeletVersion == after.Spec.Version):
		upgrades = append(upgrades, "Kubernetes "+now.KubeletVersion+" in place")
	case !follows && before.Spec.Version != after.Spec.Version:
		upgrades = append(upgrades, "Kubernetes "+after.Spec.Version+" in place")
	}

	return strings.Join(upgrades, " and ")
}

// forFolder makes the commands in a message work on this folder's management cluster.
func (o Options) forFolder(message string) string {
	message = prose.WithFlags(message, "--dir", o.Folder.Path)
	if o.State == nil {
		return message
	}

	return prose.WithCredentials(message, o.State.Path(local.TalosconfigFile), o.State.Path(local.KubeconfigFile))
}
