// SPDX-License-Identifier: Apache-2.0

package remedy

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/retry"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/cli/upstate/consent"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Retry clears the failed or postponed operation of a host, or of all hosts if host is empty. It also reboots a node
// whose boot has failed, because Talos starts a failed service only at boot. Having nothing to retry is not an error.
func (c *Cluster) Retry(ctx context.Context, host string) (string, error) {
	machines, err := c.machines(ctx, host)
	if err != nil {
		return "", err
	}

	var retried, notes []string

	for i := range machines {
		m := &machines[i]
		state, _ := nodeops.StateOf(m) // The plan reports an unreadable state.
		failed := metav1.HasAnnotation(m.ObjectMeta, controlplanev1.OperationFailedAnnotation)
		needsReboot := bootFailed(m, state)

		if !failed && !needsReboot && state.History.Postponed == nil {
			continue
		}

		if err := c.retry(ctx, m, needsReboot); err != nil {
			return "", err
		}

		name := consent.HostOf(m)
		if needsReboot {
			name += " (with a reboot)"
		}

		retried = append(retried, name)
		notes = append(notes, whatRetryDoes(consent.HostOf(m), state)...)
	}

	if host == "" {
		deleted, err := c.retryDeleted(ctx)
		if err != nil {
			return "", err
		}

		if len(retried) == 0 && len(deleted) > 0 {
			return "Ended the failure of the deleted Machine " + prose.Names(deleted), nil
		}
	}

	if len(retried) == 0 {
		return "No failed or postponed operation is left to retry", nil
	}

	slices.Sort(notes)

	return strings.Join(append([]string{"Requested a retry on " + prose.Names(retried)}, slices.Compact(notes)...), "\n"), nil
}

// retryDeleted removes the failures that deleted Machines have left behind, and returns their names.
func (c *Cluster) retryDeleted(ctx context.Context) (deleted []string, _ error) {
	err := retry.RetryOnConflict(retry.DefaultBackoff, func() error {
		return disruption.UpdateFailedChanges(ctx, c.Client, c.Cluster, func(changes nodeops.FailedChanges) nodeops.FailedChanges {
			deleted = nil

			for machine, change := range changes {
				if change.MachineDeleted {
					deleted = append(deleted, machine)
					delete(changes, machine)
				}
			}

			return changes
		})
	})

	return slices.Sorted(slices.Values(deleted)), err
}

func (c *Cluster) retry(ctx context.Context, m *clusterv1.Machine, reboots bool) error {
	if reboots {
		if err := annotate(ctx, c.Client, m, controlplanev1.RebootAnnotation, newRequestID()); err != nil {
			return err
		}
	}

	if err := patchAnnotation(ctx, c.Client, m, controlplanev1.OperationFailedAnnotation, nil); err != nil {
		return err
	}

	if err := retry.RetryOnConflict(retry.DefaultBackoff, func() error { return c.endPostponement(ctx, m) }); err != nil {
		return fmt.Errorf("end the postponement of Machine %s: %w", m.Name, err)
	}

	return nil
}

// endPostponement removes one field from the Machine's history. It edits raw JSON to keep other releases' fields.
func (c *Cluster) endPostponement(ctx context.Context, m *clusterv1.Machine) error {
	const field = "postponed"

	if err := c.Client.Get(ctx, client.ObjectKeyFromObject(m), m); err != nil {
		return err
	}

	var history map[string]json.RawMessage

	_ = json.Unmarshal([]byte(m.Annotations[controlplanev1.OperationHistoryAnnotation]), &history) // An error leaves no field.
	if history[field] == nil {
		return nil
	}

	delete(history, field)

	before := m.DeepCopy()
	encoded, _ := json.Marshal(history) // It was decoded from JSON.
	m.Annotations[controlplanev1.OperationHistoryAnnotation] = string(encoded)

	return c.Client.Patch(ctx, m, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{}))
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

// bootFailed reports whether a node needs a reboot: its operation is stuck waiting for readiness after the boot, or has
// ended on a control-plane node with its cleanup pending, which shows that the Kubernetes API is down.
func bootFailed(m *clusterv1.Machine, state nodeops.State) bool {
	stuck := state.Record.Stuck && state.Record.AwaitsReadiness()
	leftDown := state.CleanupPending() && util.IsControlPlaneMachine(m) && !state.Record.Work.Urgent() && state.Record.Step != nodeops.StepAfterHook

	return stuck || leftDown
}
