// SPDX-License-Identifier: Apache-2.0

package remedy

import (
	"context"
	"maps"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/cli/upstate/consent"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/delivery"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Retry requests a retry of the failed or postponed operation of a host, or of all hosts if host is empty. Having nothing
// to retry is not an error.
func (c *Cluster) Retry(ctx context.Context, host string) (string, error) {
	machines, err := c.machines(ctx, host)
	if err != nil {
		return "", err
	}

	if err := c.preview(ctx, machines); err != nil {
		return "", err
	}

	var retried, notes []string

	for i := range machines {
		m := &machines[i]
		state, _ := nodeops.StateOf(m) // The plan reports an unreadable state.
		failed := metav1.HasAnnotation(m.ObjectMeta, controlplanev1.OperationFailedAnnotation)
		needsReboot := delivery.BootFailed(m, &state)

		if !failed && !needsReboot && state.History.Postponed == nil {
			continue
		}

		if err := c.request(ctx, m, "retry", newRequestID()); err != nil {
			return "", err
		}

		name := consent.HostOf(m)
		if needsReboot {
			name += " (with a reboot)"
		}

		retried = append(retried, name)
		notes = append(notes, whatRetryDoes(consent.HostOf(m), state)...)
	}

	switch {
	case len(retried) == 0 && host == "":
		return c.retryDeleted(ctx, machines)
	case len(retried) == 0:
		return nothingToRetry, nil
	}

	slices.Sort(notes)

	return strings.Join(append([]string{"Requested a retry on " + prose.Names(retried)}, slices.Compact(notes)...), "\n"), nil
}

const nothingToRetry = "No failed or postponed operation is left to retry"

// retryDeleted ends the failures that deleted Machines have left behind, which a retry on any node does.
func (c *Cluster) retryDeleted(ctx context.Context, machines []clusterv1.Machine) (string, error) {
	changes, err := disruption.ReadFailedChanges(ctx, c.Client, c.Cluster)
	maps.DeleteFunc(changes, func(_ string, change nodeops.FailedChange) bool { return !change.MachineDeleted })

	result := "Ended the failure of the deleted Machine " + prose.Names(slices.Sorted(maps.Keys(changes)))

	switch {
	case apierrors.IsForbidden(err): // An operator reads no ConfigMap.
		result = "No node has a failed or postponed operation. Ended any failure of a deleted Machine"
	case err != nil:
		return "", err
	case len(changes) == 0:
		return nothingToRetry, nil
	}

	i := slices.IndexFunc(machines, func(m clusterv1.Machine) bool { return nodeops.Covers(&m) && m.DeletionTimestamp.IsZero() })
	if i < 0 {
		return "", rejectf("a retry needs a node, and Cluster %s has none: try again once it has a Machine", c.Cluster.Name)
	}

	return result, c.request(ctx, &machines[i], "retry", newRequestID())
}

// whatRetryDoes describes the extra steps before the next attempt, such as pulling images again or rebooting.
func whatRetryDoes(host string, state nodeops.State) (sentences []string) {
	if advice := state.Failure.ImageAdvice(); advice != "" {
		sentences = append(sentences, advice)
	} else if state.Failure.PulledImages() {
		sentences = append(sentences, "Ichor first removes the images that the failed attempt pulled and that the nodes do not run, and pulls them again")
	}

	if state.History.ReplacedImage.NotDefault {
		sentences = append(sentences, host+" reboots once more, to make its running image the default boot entry")
	}

	return sentences
}
