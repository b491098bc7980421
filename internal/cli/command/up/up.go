// SPDX-License-Identifier: Apache-2.0

package up

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/runtime"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/adapter/management"
	"github.com/maesh-dev/ichor/internal/cli/upstate/consent"
	"github.com/maesh-dev/ichor/internal/cli/upstate/local"
	"github.com/maesh-dev/ichor/internal/cli/upstate/share"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Command is the name under which a run holds the lock.
const Command = "up"

// Options configures a run.
type Options struct {
	Folder     *Folder
	State      *local.State
	Components local.Components

	// Share keeps the State's copy in the cluster.
	Share *share.Session

	// Scheme has the kinds of Kubernetes, Cluster API and Ichor.
	Scheme *runtime.Scheme

	Prune, DryRun, Watch bool

	// Yes is true if Confirm asks nobody. A rotation of the Kubernetes CA then needs RevokeSecretsFile too.
	Yes, RevokeSecretsFile bool

	// Revert applies a folder even if it is older than the applied one.
	Revert bool

	// Port is that of the API server, or 0.
	Port int

	// Timeout ends a run without progress. WatchPeriod is how long a config change can be taken back.
	Timeout, WatchPeriod time.Duration

	// WatchAll is true if the user has set WatchPeriod, which then applies to every change.
	WatchAll bool

	Flags   local.ManagerFlags
	Inspect Inspector

	// RunningConfigs returns the hash of the active config of each node that responds, by Machine.
	RunningConfigs func(ctx context.Context, management client.Reader, cluster *clusterv1.Cluster) map[string]string

	// SystemPods returns what a cluster's system pods wait for, or "".
	SystemPods func(ctx context.Context, management client.Reader, cluster client.ObjectKey) (string, error)

	// Confirm returns an error unless the user accepts the disruptions that were printed.
	Confirm func(context.Context) error

	// Offer reports whether a user at a terminal answers a question with yes.
	Offer func(ctx context.Context, question string) bool

	// Warn prints the folder's warnings. It is called if the folder has changed.
	Warn func()

	Out io.Writer

	// Live redraws the progress in place. Out must then be a terminal.
	Live bool
}

// RefusalError reports that the cluster or the folder keeps a run from finishing.
type RefusalError struct{ error }

func refusef(format string, args ...any) error { return &RefusalError{fmt.Errorf(format, args...)} }

type managers interface {
	StartWebhooks(ctx context.Context) error
	StartManagers(ctx context.Context, flags local.ManagerFlags) error
	StopManagers() error
	Failure() error
	Export(ctx context.Context) (local.Objects, error)
}

type run struct {
	Options

	server managers
	client client.Client
	guard  *consent.Guard

	// reader is the client, or the cluster's copy of the state while no management cluster runs.
	reader client.Reader

	// lose ends the run because something else changes the cluster.
	lose func(error)

	// unknown has, by host, the configs from elsewhere that nodes had at the start. overwritten ones need consent.
	unknown     map[string]string
	overwritten []string

	// warned has the warnings of the plan that were printed.
	warned []string

	began time.Time

	latest snapshot
}

// Run brings a cluster to the state of its folder.
func Run(ctx context.Context, o Options) (err error) {
	if err := o.open(ctx); err != nil {
		return err
	}
	defer o.State.Unlock()

	if err := management.CheckPort(o.Port); err != nil {
		return fmt.Errorf("--port %d is not available: choose another, or omit the flag: %w", o.Port, err)
	}

	r := &run{Options: o, began: time.Now(), guard: consent.NewGuard(o.Folder.Cluster.Name)}

	work, err := r.finishIfIdle(ctx)
	if work == "" || err != nil {
		return err
	}

	r.printf("Starting the management cluster in %s, %s\n", o.State.Dir, work)

	server, err := local.Start(ctx, o.State, o.Components, o.Folder.Cluster.Namespace, o.Port)
	if err != nil {
		return err
	}

	defer func() { err = errors.Join(err, server.Stop()) }()

	if r.client, err = client.New(server.Config(), client.Options{Scheme: o.Scheme}); err != nil {
		return err
	}

	r.server = server
	r.reader = r.client

	serving, stop := context.WithCancel(ctx)
	defer stop()

	if err := r.guard.Serve(serving, server.Cluster, o.Scheme, r.announce); err != nil {
		return err
	}

	return r.runAsHolder(ctx)
}

// runAsHolder calls run, which r.lose cancels if another party changes the cluster. It then releases the cluster.
func (r *run) runAsHolder(interruptible context.Context) error {
	ctx, lose := context.WithCancelCause(interruptible)
	defer lose(nil)

	r.lose = lose

	err := r.run(ctx)
	if ctx.Err() != nil && interruptible.Err() == nil {
		err = context.Cause(ctx)
	}

	_ = r.server.StopManagers() // Server.Stop reports a manager that has failed.
	r.Share.Release(ctx)

	return err
}

func (r *run) run(ctx context.Context) error {
	now, err := r.observe(ctx)
	if err := cmp.Or(err, r.checkOwnership(now)); err != nil {
		return err
	}

	if err := r.hold(ctx); err != nil {
		return err
	}

	r.latest = now

	var pruneLater []local.Entry

	if r.isMovingOrDeleting(now) {
		r.printf("The Cluster is paused or being deleted, so the folder is not applied\n")

		if now.deleting() {
			err = r.ask(ctx, "To finish deleting the Cluster, this run:", consent.Teardown(now.machines, now.hosts))
		}
	} else {
		pruneLater, err = r.applyFolder(ctx, now)
	}

	if err != nil || r.DryRun {
		return err
	}

	if len(pruneLater) > 0 {
		if err := r.converge(ctx, false); err != nil {
			return err
		}

		if err := r.prune(ctx, pruneLater); err != nil {
			return err
		}
	}

	if err := r.converge(ctx, r.Watch); err != nil || r.Watch {
		return err
	}

	return r.finish(ctx, now)
}

// applyFolder shows the changes, asks if they disrupt anything, and stores them. It returns the objects to prune later.
func (r *run) applyFolder(ctx context.Context, now snapshot) (pruneLater []local.Entry, err error) {
	conflicting, ageErr := r.checkAge(ctx)
	c, compareErr := r.compare(ctx, now.adoptionComplete())

	if err := cmp.Or(ageErr, compareErr); err != nil {
		return nil, err
	}

	if c.pending(r.Prune) {
		r.Warn()

		if err := r.server.StartWebhooks(ctx); err != nil {
			return nil, err
		}

		if err := r.dryRun(ctx, c); err != nil {
			return nil, err
		}
	}

	if err := r.review(ctx, c, now, conflicting); err != nil || r.DryRun {
		return nil, err
	}

	if err := r.store(ctx, c); err != nil {
		return nil, err
	}

	if err := r.supplyCA(ctx); err != nil || !r.Prune {
		return nil, err
	}

	first, pruneLater := pruneStages(c.removed)

	return pruneLater, r.prune(ctx, first)
}

// review prints what the run would change, and asks for consent to the disruptions. conflicting comes from checkAge.
func (r *run) review(ctx context.Context, c *changes, now snapshot, conflicting []string) error {
	pending := r.compareWithNodes(ctx, now)

	p, err := newPreview(c, r.Prune, now, pending)
	if err != nil {
		return &RefusalError{err}
	}

	if text := p.text(r.Folder.Path, now, pending); text == "" {
		r.printf("%s has no changes to apply\n", r.Folder.Path)
	} else {
		r.printf("\n%s\n\n", prose.Printable(text))
	}

	r.noteUnpruned(c)
	p.disruptions.Add(consent.Undoes, conflicting...)
	p.disruptions.Add(consent.Drifted, r.overwritten...)
	p.addInstalls(ctx, r.Inspect)

	if len(p.disruptions) > 0 {
		for _, warning := range r.newWarnings() {
			r.printf("Warning from the last run: %s\n", prose.Printable(warning))
		}
	}

	if err := r.askWithDisks(ctx, "This run:", p.disruptions, p.after); err != nil {
		return fmt.Errorf("nothing was applied: %w", err)
	}

	return nil
}

// newWarnings returns the plan's warnings that it has not returned before, with hosts in place of Machines. Warnings
// about the canary pod concern the whole cluster, so those that differ only in node names count as one.
func (r *run) newWarnings() []string {
	var unprinted []string

	withHosts := r.latest.hostNamer()

	for _, warning := range r.latest.plan.Warnings {
		finding := warning
		if _, aboutCanary, found := strings.Cut(warning, ": the canary pod"); found {
			finding = r.latest.withoutNodeNames(aboutCanary)
		}

		if !slices.Contains(r.warned, finding) && !r.isAboutEarlierRun(warning) {
			unprinted = append(unprinted, withHosts(warning))
			r.warned = append(r.warned, finding)
		}
	}

	return unprinted
}

// isAboutEarlierRun reports whether a warning is only about operations that ended before this run began.
func (r *run) isAboutEarlierRun(warning string) (earlier bool) {
	for i := range r.latest.machines {
		state, _ := nodeops.StateOf(&r.latest.machines[i]) // The plan reports an unreadable state.

		if history := &state.History; history.Warning != "" && strings.HasSuffix(warning, ": "+history.Warning) {
			if earlier = !history.WarnedAt.IsZero() && history.WarnedAt.Before(r.began); !earlier {
				return false
			}
		}
	}

	return earlier
}

func (r *run) noteUnpruned(c *changes) {
	for _, entry := range c.removed {
		if !r.Prune {
			r.printf("Note: %s is no longer in %s, but stays in effect: add --prune to delete it\n", entry.Ref, entry.File)
		}
	}
}

// converge withdraws the plan, which may predate the edits, restarts the managers, and calls follow with forever.
func (r *run) converge(ctx context.Context, forever bool) error {
	if err := errors.Join(r.server.StopManagers(), disruption.WithdrawPlan(ctx, r.client, r.Folder.Cluster)); err != nil {
		return err
	}

	// Another computer must find an accepted edit before any controller acts on it.
	if err := share.IgnoreUnreachable(r.Share.Push(ctx)); err != nil {
		return err
	}

	// Rendering the preview has grown the heap, and following the cluster needs little memory.
	debug.FreeOSMemory()

	if err := r.server.StartManagers(ctx, r.managerFlags()); err != nil {
		return err
	}

	if forever {
		r.printf("Running until Ctrl-C. For kubectl and clusterctl, use --kubeconfig %s\n", r.State.Path(local.ManagementKubeconfigFile))
	}

	return r.follow(ctx, forever)
}

// printf writes to the output. It ignores errors, because a closed terminal must not stop an upgrade.
func (r *run) printf(format string, args ...any) {
	_, _ = fmt.Fprint(r.Out, prose.Printable(fmt.Sprintf(format, args...)))
}
