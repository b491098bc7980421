// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// The keys of the journal's Secret.
const (
	planKey = "plan-v1.json.gz"

	// begunKey counts the steps that may have taken effect. One more than there are means that all are done, and two more
	// that the deletion of the old objects has begun.
	begunKey = "begun"
)

const pollInterval = 250 * time.Millisecond

// Journal is a migration in progress.
type Journal struct {
	Plan

	// Report receives each step before it is taken.
	Report func(message string)

	client client.Client
	secret *corev1.Secret
	begun  int
}

// SecretName returns the name of the Secret that holds a Cluster's journal.
func SecretName(cluster string) string { return cluster + "-ichor-migration" }

// Begin stores the plan in a new Secret, and returns the journal that tracks its progress.
func Begin(ctx context.Context, c client.Client, plan *Plan) (*Journal, error) {
	var compressed bytes.Buffer

	writer := gzip.NewWriter(&compressed)
	if err := errors.Join(json.NewEncoder(writer).Encode(plan), writer.Close()); err != nil {
		return nil, err
	}

	secret := &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: plan.Namespace, Name: SecretName(plan.Cluster)},
		Data:       map[string][]byte{planKey: compressed.Bytes(), begunKey: []byte("0")},
	}

	if err := c.Create(ctx, secret); err != nil {
		return nil, fmt.Errorf("create Secret %s: %w", secret.Name, secrets.RedactAPIError(err))
	}

	return &Journal{Plan: *plan, client: c, secret: secret}, nil
}

// Open returns the journal of a Cluster, or nil if it has none.
func Open(ctx context.Context, c client.Client, cluster client.ObjectKey) (*Journal, error) {
	j := &Journal{client: c, secret: &corev1.Secret{}}

	if err := c.Get(ctx, client.ObjectKey{Namespace: cluster.Namespace, Name: SecretName(cluster.Name)}, j.secret); err != nil {
		return nil, client.IgnoreNotFound(err)
	}

	reader, err := gzip.NewReader(bytes.NewReader(j.secret.Data[planKey]))
	if err == nil {
		err = json.NewDecoder(reader).Decode(&j.Plan)
	}

	if err == nil {
		j.begun, err = strconv.Atoi(string(j.secret.Data[begunKey]))
	}

	if err != nil {
		return nil, fmt.Errorf("secret %s is not a migration that this release can read: use the release that began it", j.secret.Name)
	}

	return j, nil
}

// Done reports whether Ichor has taken over.
func (j *Journal) Done() bool { return j.begun > len(j.Steps) }

// record stores how many steps have begun. The optimistic lock stops one of two concurrent runs.
func (j *Journal) record(ctx context.Context, begun int) error {
	if begun == j.begun {
		return nil
	}

	before := j.secret.DeepCopy()
	j.secret.Data[begunKey] = []byte(strconv.Itoa(begun))
	j.begun = begun

	if err := j.client.Patch(ctx, j.secret, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{})); err != nil {
		return fmt.Errorf("record the progress in Secret %s, which another run may be using: %w", before.Name, secrets.RedactAPIError(err))
	}

	return nil
}

// retryUntilDone repeats step until it returns no reason to wait. A timeout is reported with the last reason.
func (j *Journal) retryUntilDone(ctx context.Context, description string, step func(context.Context) (waiting string, _ error)) error {
	j.Report(description)

	var last string

	err := wait.PollUntilContextCancel(ctx, pollInterval, true, func(ctx context.Context) (bool, error) {
		waiting, err := step(ctx)
		if err == nil {
			last = waiting
		}

		return waiting == "", err
	})

	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil && last != "":
		return fmt.Errorf("%s: %s", description, last)
	default:
		return fmt.Errorf("%s: %w", description, err)
	}
}

// runStep records that step i has begun, and then takes or undoes it. prefix precedes its description.
func (j *Journal) runStep(ctx context.Context, i int, prefix string, action func(context.Context, client.Client, string) (string, error)) error {
	if err := j.record(ctx, i+1); err != nil {
		return err
	}

	return j.retryUntilDone(ctx, prefix+j.Steps[i].Description, func(ctx context.Context) (string, error) { return action(ctx, j.client, j.Namespace) })
}

// Apply takes the remaining steps.
func (j *Journal) Apply(ctx context.Context) error {
	if j.Done() {
		return nil
	}

	for i := max(j.begun-1, 0); i < len(j.Steps); i++ { // The last step that was begun may not have finished.
		if err := j.runStep(ctx, i, "", j.Steps[i].do); err != nil {
			return err
		}
	}

	return j.record(ctx, len(j.Steps)+1) // means that all steps are done
}

// Rollback undoes the steps that were taken, and deletes the journal.
func (j *Journal) Rollback(ctx context.Context) error {
	if err := j.checkReversible(ctx); err != nil {
		return err
	}

	for i := min(j.begun, len(j.Steps)) - 1; i >= 0; i-- {
		if err := j.runStep(ctx, i, "undo: ", j.Steps[i].undo); err != nil {
			return err
		}
	}

	return j.client.Delete(ctx, j.secret)
}

// checkReversible rejects a rollback after --finish, or after Ichor has made changes unknown to the old providers.
func (j *Journal) checkReversible(ctx context.Context) error {
	if j.begun > len(j.Steps)+1 { // Finish has begun to delete the old objects.
		return unfit("the old objects of Cluster %s are being deleted, so there is no way back: run the command again with --finish", j.Cluster)
	}

	machines := &clusterv1.MachineList{}
	controlPlane := &controlplanev1.TalosControlPlane{}

	err := errors.Join(
		j.client.List(ctx, machines, client.InNamespace(j.Namespace), client.MatchingLabels{clusterv1.ClusterNameLabel: j.Cluster}),
		client.IgnoreNotFound(j.client.Get(ctx, client.ObjectKey{Namespace: j.Namespace, Name: j.Old[0].Name}, controlPlane)))
	if err != nil {
		return err
	}

	for _, machine := range machines.Items {
		if ref := machine.Spec.Bootstrap.ConfigRef; ref.Kind == "TalosConfig" && !isSideroConfigRef(ref) && !slices.Contains(j.Machines, machine.Name) {
			return unfit("Ichor has created Machine %s, which the old providers cannot take over: finish the migration instead", machine.Name)
		}
	}

	if controlPlane.NodeOperationsEnabled() {
		return unfit("node operations are enabled on TalosControlPlane %s, so the nodes may no longer match the old objects: finish the migration instead",
			controlPlane.Name)
	}

	return nil
}

// Finish deletes the old objects and the journal. It cannot be undone.
func (j *Journal) Finish(ctx context.Context) error {
	if !j.Done() {
		return unfit("Ichor has not taken over Cluster %s yet: run the command with --apply first", j.Cluster)
	}

	if err := j.record(ctx, len(j.Steps)+2); err != nil { // means that the deletion has begun
		return err
	}

	deployments := &clusterv1.MachineDeploymentList{}
	if err := j.client.List(ctx, deployments, client.InNamespace(j.Namespace)); err != nil {
		return err
	}

	for _, old := range j.Old {
		usesOld := func(d clusterv1.MachineDeployment) bool {
			ref := d.Spec.Template.Spec.Bootstrap.ConfigRef

			return isSideroConfigRef(ref) && ref.Kind == old.Kind && ref.Name == old.Name
		}

		// Another Cluster may share a template.
		if slices.ContainsFunc(deployments.Items, usesOld) {
			continue
		}

		if err := j.deleteOld(ctx, old); err != nil {
			return err
		}
	}

	return j.client.Delete(ctx, j.secret)
}

// deleteOld deletes an old object. It pauses the object again first, in case a GitOps tool has removed the annotation.
func (j *Journal) deleteOld(ctx context.Context, old Ref) error {
	paused := client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"metadata":{"annotations":{%q:"true"}}}`, clusterv1.PausedAnnotation))

	return j.retryUntilDone(ctx, "delete the old "+old.String(), func(ctx context.Context) (string, error) {
		if err := j.client.Patch(ctx, old.in(j.Namespace), paused); err != nil {
			return "", client.IgnoreNotFound(err)
		}

		return remove(ctx, j.client, old.in(j.Namespace))
	})
}
