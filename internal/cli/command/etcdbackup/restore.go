// SPDX-License-Identifier: Apache-2.0

package etcdbackup

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	utilnet "k8s.io/apimachinery/pkg/util/net"
	"k8s.io/apimachinery/pkg/util/wait"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/snapshot"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/cli/console"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/core/consents"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/former"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// RestoreOptions are the user's consent to a restore.
type RestoreOptions struct {
	// Confirm is the value that a run without it has printed.
	Confirm string

	SkipCACheck      bool
	AcceptVolumeLoss bool
	SkipSnapshot     bool
}

// restoration is one run of etcd restore. Its progress is in EtcdRestoreAnnotation, so that another run can continue:
//
//   - With controlplane.RestoreHold(checksum), the controller takes no action, and the command deletes the Machines.
//   - With the checksum alone, the controller creates a Machine and runs all its checks for a bootstrap, but leaves
//     the call to the command.
//   - The command removes the annotation once an API server serves the data.
type restoration struct {
	RestoreOptions

	etcd *Etcd
	pool *talos.Pool

	source   source
	file     *snapshot.File
	checksum string

	// recreated is true if no Machine has a Node as the restore begins, as in a Cluster recreated from its manifests.
	recreated bool

	// survivors are the workers that such a Cluster has no Machines for, under the names of their TalosHosts.
	survivors []talos.Machine

	// uploadedInBoot is the ID of the boot in which the node accepted the snapshot, and uploadedTo the node's address.
	uploadedInBoot, uploadedTo string

	// needsFormerKeys is true if the snapshot has a Secret that the current encryption key does not open.
	needsFormerKeys bool
}

// Restore replaces the control plane with one from the named snapshot, or continues an interrupted restore.
func (e *Etcd) Restore(ctx context.Context, name string, options RestoreOptions) error {
	from, err := e.fetch(ctx, name)
	defer from.remove()

	if err != nil {
		return err
	}

	file, err := snapshot.Open(from.path)
	if err != nil {
		return fmt.Errorf("%w; use another snapshot", err)
	}
	defer file.Close() //nolint:errcheck // It is only read.

	hash := sha256.New()
	if _, err := io.Copy(hash, file.Content()); err != nil {
		return err
	}

	pool := talos.NewPool(talos.Options{})
	defer pool.Close()

	r := &restoration{etcd: e, RestoreOptions: options, pool: pool, source: from, file: file, checksum: hex.EncodeToString(hash.Sum(nil))}

	if err := r.findSurvivors(ctx); err != nil {
		return err
	}

	if err := r.begin(ctx); err != nil {
		return console.Finding(err)
	}

	if err := r.poll(ctx, r.advance); err != nil {
		advice := "run the command again"
		if r.uploadedTo != "" {
			advice = "check " + e.forTarget(prose.Talosctl(r.uploadedTo, "logs", "etcd")) + ", and " + advice
		}

		return fmt.Errorf("the restore has not finished; %s: %w", advice, err)
	}

	if err := r.updateNodes(ctx); err != nil {
		return err
	}

	if err := r.setProgress(ctx, ""); err != nil {
		return err
	}

	if r.uploadedInBoot == "" {
		e.report("An earlier run had already uploaded this snapshot, so nothing was rolled back now")
	}

	e.report("Restored etcd of Cluster %s. Controllers that kept running on the workers may need a restart, because their caches are newer", e.Cluster.Name)
	e.report("The cluster has a new etcd CA: back up its secrets bundle again, and reissue any etcd client certificate of your own")

	r.reportFormerMembers()

	return r.reportProtectedWorkers(ctx)
}

// reportFormerMembers warns about each TalosHost that the restore could not wipe, and that still has the old etcd data.
func (r *restoration) reportFormerMembers() {
	members, _ := former.Read(r.etcd.ControlPlane.Annotations) // The controller reports an invalid list.

	for _, m := range members {
		if m.Restore && m.Host != "" {
			r.etcd.report("Keep %s off: it has the old etcd data. Ichor shuts it down if it responds, but while Ichor is not running, it can form a second cluster. "+
				"To reuse it, %s", m, m.Remedy(r.etcd.Cluster.Name))
		}
	}
}

// begin deletes the old control-plane Machines, and prepares a new etcd. It skips the steps that an interrupted run has
// taken: r.progress is RestoreHold while the Machines are deleted, and the checksum afterward.
func (r *restoration) begin(ctx context.Context) error {
	machines, err := r.etcd.controlPlaneMachines(ctx)
	if err != nil {
		return err
	}

	deletionBegun := r.progress() == controlplane.RestoreHold(r.checksum)

	switch {
	case len(machines) > 0 && r.progress() == r.checksum:
		return nil // an earlier run has already replaced the Machines
	case len(machines) > 0 || deletionBegun:
		if err := r.discardControlPlane(ctx, machines); err != nil {
			return err
		}
	case r.apiServerResponds(ctx):
		return fmt.Errorf("etcd of Cluster %s is alive: its API server responds, although it has no control-plane Machines. Nothing was changed", r.etcd.Cluster.Name)
	case r.progress() != r.checksum:
		if err := r.checkRestorable(ctx, nil); err != nil {
			return err
		}
	}

	return r.prepareNewEtcd(ctx)
}

// prepareNewEtcd protects the workers, renews the etcd CA, and declares etcd lost. No control-plane Machine may exist.
func (r *restoration) prepareNewEtcd(ctx context.Context) error {
	if err := errors.Join(r.protectWorkers(ctx), r.markSurvivors(ctx)); err != nil {
		return err
	}

	if err := r.claimSecrets(ctx); err != nil {
		return err
	}

	// With the checksum alone, an earlier run has renewed the CA, and the controller may be creating a Machine.
	if r.progress() != r.checksum {
		if err := r.renewEtcdCA(ctx); err != nil {
			return err
		}
	}

	// The snapshot records the holder at the time it was taken, which may be a Cluster that no longer exists.
	if err := r.annotate(ctx, r.etcd.Cluster, controlplanev1.RestoredAnnotation, string(r.etcd.Cluster.UID)); err != nil {
		return fmt.Errorf("annotate Cluster %s: %w", r.etcd.Cluster.Name, err)
	}

	return r.declareEtcdLost(ctx)
}

// declareEtcdLost lets the controller create a Machine for the snapshot. It also adds the annotations that a control
// plane gets at its creation or adoption, which its manifest lacks.
func (r *restoration) declareEtcdLost(ctx context.Context) error {
	record, err := r.etcd.bootstrapRecord(ctx)
	if err != nil {
		return err
	}

	before := r.etcd.ControlPlane.DeepCopy()
	lost := consents.Entry{Kind: consents.EtcdLost, Subjects: []string{cmp.Or(record.Machine, r.etcd.ControlPlane.Name)}, Command: "etcd restore"}

	consents.Add(r.etcd.ControlPlane, lost, time.Now())
	metav1.SetMetaDataAnnotation(&r.etcd.ControlPlane.ObjectMeta, controlplanev1.EtcdRestoreAnnotation, r.checksum)

	switch {
	case r.etcd.ControlPlane.Spec.Origin == controlplanev1.OriginAdopted:
		metav1.SetMetaDataAnnotation(&r.etcd.ControlPlane.ObjectMeta, controlplanev1.AdoptedAnnotation, "true")
	case r.recreated && !metav1.HasAnnotation(r.etcd.ControlPlane.ObjectMeta, controlplanev1.NodeOperationsAnnotation):
		metav1.SetMetaDataAnnotation(&r.etcd.ControlPlane.ObjectMeta, controlplanev1.NodeOperationsAnnotation, controlplanev1.NodeOperationsEnabledValue)
	}

	return r.etcd.Client.Patch(ctx, r.etcd.ControlPlane, client.MergeFrom(before))
}

func (r *restoration) annotate(ctx context.Context, object client.Object, key, value string) error {
	return r.etcd.Client.Patch(ctx, object, client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"metadata":{"annotations":{%q:%q}}}`, key, value)))
}

// advance takes the next step of a restore, and is done once etcd is bootstrapped on a new Machine. It uploads the
// snapshot again after each reboot of the node, because a reboot loses even an acknowledged upload.
func (r *restoration) advance(ctx context.Context) (done bool, err error) {
	if err := r.refresh(ctx, r.checksum); err != nil {
		return false, err
	}

	record, err := r.etcd.bootstrapRecord(ctx)
	newRecord := record.Machine != "" && !consents.Read(r.etcd.ControlPlane.Annotations).Covers(controlplane.EtcdLoss(record.Machine))

	switch plan := r.etcd.ControlPlane.Status.Plan; {
	case err != nil:
		return false, err
	case newRecord && record.Done:
		return true, nil
	case plan.Reason == controlplanev1.PlanControlPlaneLostReason, plan.Reason == controlplanev1.PlanWaitingForRestoreReason && !newRecord:
		return false, nil // the controller has not seen the annotations yet
	case plan.Reason != controlplanev1.PlanWaitingForRestoreReason:
		r.etcd.report("%s", plan.Message)

		return false, nil
	}

	nodes, err := analysis.ConnectNodes(ctx, r.etcd.Client, r.pool, r.etcd.Cluster)
	if err != nil {
		return false, err
	}

	node, err := nodes.Probe(ctx, record.Machine)
	if err != nil || node.BootID == r.uploadedInBoot {
		return false, err
	}

	if err := nodes.Recover(ctx, record.Machine, r.file.Content()); err != nil {
		return false, err
	}

	r.uploadedInBoot = node.BootID
	r.uploadedTo = node.Address
	r.etcd.report("Uploaded the snapshot to Machine %s", record.Machine)

	return false, nil
}

// outageLimit bounds the wait for an unreachable management cluster, because up has another port after a restart.
const outageLimit = 20 * time.Second

// poll repeats a step every second until it is done, and retries errors. It gives up on errRestoreChanged, or once the
// management cluster has refused connections for outageLimit.
func (r *restoration) poll(ctx context.Context, step wait.ConditionWithContextFunc) error {
	responded := time.Now()

	return wait.PollUntilContextCancel(ctx, time.Second, true, func(ctx context.Context) (bool, error) {
		done, err := step(ctx)

		switch {
		case errors.Is(err, errRestoreChanged):
			return false, err
		case err == nil, r.managementAcceptsConnections(ctx):
			responded = time.Now()
		case time.Since(responded) > outageLimit:
			return false, r.outageError()
		}

		if err != nil {
			r.etcd.report("Retrying: %v", err)
		}

		return done && err == nil, nil
	})
}

func (r *restoration) managementAcceptsConnections(ctx context.Context) bool {
	return !utilnet.IsConnectionRefused(r.etcd.Client.Get(ctx, client.ObjectKeyFromObject(r.etcd.Cluster), &clusterv1.Cluster{}))
}

func (r *restoration) outageError() error {
	flags := r.consentFlags()
	if r.Confirm != "" {
		flags = append(flags, "--confirm="+r.Confirm)
	}

	start := "Once it runs again"
	if r.etcd.Folder != "" {
		start = "Unless it runs again, start it in another terminal with " + r.etcd.upCommand() + ". Then"
	}

	return fmt.Errorf("the management cluster has stopped. %s, continue with: %s", start, r.etcd.restoreCommand(r.source.name, flags...))
}

var errRestoreChanged = errors.New("the restore was canceled, or another command has taken it over")

// refresh rereads the TalosControlPlane, and returns errRestoreChanged unless its restore annotation equals progress.
func (r *restoration) refresh(ctx context.Context, progress string) error {
	current := &controlplanev1.TalosControlPlane{}
	if err := r.etcd.Client.Get(ctx, client.ObjectKeyFromObject(r.etcd.ControlPlane), current); err != nil {
		return err
	}

	r.etcd.ControlPlane = current
	if r.progress() != progress {
		return fmt.Errorf("annotation %s of TalosControlPlane %s has changed: %w", controlplanev1.EtcdRestoreAnnotation, r.etcd.ControlPlane.Name, errRestoreChanged)
	}

	return nil
}

func (r *restoration) progress() string {
	return r.etcd.ControlPlane.Annotations[controlplanev1.EtcdRestoreAnnotation]
}

// setProgress writes EtcdRestoreAnnotation on the TalosControlPlane, or removes it if value is empty.
func (r *restoration) setProgress(ctx context.Context, value string) error {
	before := r.etcd.ControlPlane.DeepCopy()
	delete(r.etcd.ControlPlane.Annotations, controlplanev1.EtcdRestoreAnnotation)

	if value != "" {
		metav1.SetMetaDataAnnotation(&r.etcd.ControlPlane.ObjectMeta, controlplanev1.EtcdRestoreAnnotation, value)
	}

	return r.etcd.Client.Patch(ctx, r.etcd.ControlPlane, client.MergeFrom(before))
}

func (r *restoration) apiServerResponds(ctx context.Context) bool {
	return workload.CheckReady(ctx, r.etcd.Client, client.ObjectKeyFromObject(r.etcd.Cluster)) == nil
}

// bootstrapRecord returns the record of the Machine on which etcd was bootstrapped. The bundle's Secret and the
// TalosControlPlane each have a copy. The Secret's takes precedence, because the controller writes it first.
func (e *Etcd) bootstrapRecord(ctx context.Context) (controlplane.BootstrapRecord, error) {
	secret, err := e.bundleSecret(ctx)
	if err != nil {
		return controlplane.BootstrapRecord{}, err
	}

	value := cmp.Or(secret.Annotations[controlplanev1.BootstrapAnnotation], e.ControlPlane.Annotations[controlplanev1.BootstrapAnnotation])

	return controlplane.ParseBootstrapMark(value, value != "").Record, nil
}

func (e *Etcd) bundleSecret(ctx context.Context) (*corev1.Secret, error) {
	secret := &corev1.Secret{}
	if err := e.Client.Get(ctx, client.ObjectKey{Namespace: e.Cluster.Namespace, Name: secrets.BundleName(e.Cluster.Name)}, secret); err != nil {
		return nil, fmt.Errorf("read the secrets bundle, without which a snapshot cannot be used: %w", err)
	}

	return secret, nil
}
