// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/go-logr/logr"
	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"k8s.io/cli-runtime/pkg/printers"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/maesh-dev/ichor/internal/cli/analysis"
	"github.com/maesh-dev/ichor/internal/cli/local"
	"github.com/maesh-dev/ichor/internal/cli/share"
	"github.com/maesh-dev/ichor/internal/cli/statekey"
	"github.com/maesh-dev/ichor/internal/cli/up"
	"github.com/maesh-dev/ichor/internal/nodeops"
	"github.com/maesh-dev/ichor/internal/talos"
	"github.com/maesh-dev/ichor/internal/workload"
)

type upOptions struct {
	inputOptions

	run         up.Options
	version     string
	secretsFile string
	yes         bool
	takeOver    bool
}

func newUpCommand(version string, streams genericiooptions.IOStreams) *cobra.Command {
	o := &upOptions{inputOptions: inputOptions{IOStreams: streams, namespace: metav1.NamespaceDefault}, version: version}

	command := &cobra.Command{
		Use:   "up DIR",
		Short: "Create or update the cluster of a folder, without a management cluster of your own",
		Long: `Create or update the cluster of a folder from init or adopt. The command runs a management cluster as local processes, validates the
folder, shows what will change, and follows the nodes until they are up to date. Run it again after every edit, or after an interruption.

It names each disk that it erases, each Machine that it deletes, each reboot and a CA rotation, and asks first. The controllers can do
nothing else of that kind: if more becomes necessary, it asks again.

It keeps its state encrypted in the cluster, so any computer with the folder and the secrets file can run it, one at a time. The working
copy, with the cluster's secrets unencrypted, is in $XDG_STATE_HOME/ichor or ~/.local/state/ichor.

The exit status is 0 once nothing is left to do. It is 1 if the folder is invalid, or if the cluster is blocked or the run was interrupted.`,
		Example: `  clusterctl ichor up lab
  clusterctl ichor up lab --secrets-file lab-secrets.yaml
  clusterctl ichor up lab --watch`,
		RunE: func(command *cobra.Command, args []string) error {
			if len(args) != 1 {
				return usagef("specify the folder of the cluster (see '%s --help')", command.CommandPath())
			}

			if err := o.complete(command.Context(), args[0]); err != nil {
				return err
			}

			return o.start(command.Context())
		},
	}

	flags := command.Flags()
	flags.BoolVarP(&o.yes, "yes", "y", false, "do not ask before erasing a disk, rebooting a node or deleting a Machine")
	flags.BoolVar(&o.run.DryRun, "dry-run", false, "only show what would change")
	flags.BoolVar(&o.run.Prune, "prune", false, "delete the objects that have left the folder, and the Machines of such hosts")
	flags.BoolVarP(&o.run.Watch, "watch", "w", false, "keep running, for remediation, maintenance windows, scheduled snapshots and kubectl")
	flags.BoolVar(&o.takeOver, "take-over", false, "manage the cluster from this state, although another manager holds it or may have a newer state")
	flags.BoolVarP(&o.recursive, "recursive", "R", false, "read subdirectories too")
	flags.StringVar(&o.secretsFile, "secrets-file", "",
		`Secrets that are kept out of the folder, or "-" for standard input; needed only when they change (default on a new computer: DIR-secrets.yaml)`)
	flags.DurationVar(&o.run.Timeout, "timeout", 30*time.Minute, "give up after this long without progress")
	flags.DurationVar(&o.run.WatchPeriod, "take-back-period", nodeops.DefaultTiming().Watch, "how long to watch a config change after the last node; at least 30s")
	flags.IntVar(&o.run.Port, "port", 0, "loopback port of the management cluster's API server (default: a free one)")
	flags.StringArrayVar(&o.run.Flags.ControlPlane, "control-plane-flag", nil, "flag for the control-plane manager, such as --v=4; may be repeated")
	flags.StringArrayVar(&o.run.Flags.Infrastructure, "infrastructure-flag", nil, "flag for the infrastructure manager; may be repeated")

	return command
}

// complete reads and validates the folder, and finds its state. It changes nothing.
func (o *upOptions) complete(ctx context.Context, directory string) (err error) {
	if info, err := os.Stat(directory); err != nil || !info.IsDir() {
		return usagef("%s is not a folder: create one with init or adopt", directory)
	}

	if o.files = []string{directory}; o.secretsFile != "" {
		o.files = append(o.files, o.secretsFile)
	}

	set, err := o.load(ctx)
	if err != nil {
		return err
	}

	result := analysis.Validate(set, o.notes())
	o.run.Warn = func() {
		for _, finding := range result.Findings {
			printMessages(o.ErrOut, string(finding.Severity), finding.String())
		}
	}

	if !result.Valid {
		o.run.Warn()

		return errFindings
	}

	if o.run.Folder, err = up.NewFolder(directory, o.secretsFile, set); err != nil {
		return &findingError{err}
	}

	if o.run.Components, err = local.FindComponents(); err != nil {
		return err
	}

	if o.run.State, err = local.Find(o.run.Folder.Cluster, o.version); err != nil {
		return err
	}

	// A state already has the secrets, and reading the file may ask for a passphrase.
	if beside := defaultSecretsFile(directory); o.secretsFile == "" && !o.run.State.Created && isFile(beside) {
		o.secretsFile = beside

		return o.complete(ctx, directory)
	}

	return nil
}

func isFile(name string) bool {
	info, err := os.Stat(name)

	return err == nil && !info.IsDir()
}

// newSession names this computer by its user and its host name, as far as they are known.
func newSession(state *local.State, cluster *clusterv1.Cluster, key *statekey.Key, out io.Writer) *share.Session {
	host, _ := os.Hostname()
	name := fmt.Sprintf("up on %s (%s)", cmp.Or(host, "a computer"), cmp.Or(os.Getenv("USER"), state.Dir))

	return &share.Session{State: state, Cluster: cluster, Scheme: newScheme(), Given: key, Name: name, Connect: share.Connect, Out: out}
}

func (o *upOptions) start(ctx context.Context) error {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if underNohup := signal.Ignored(syscall.SIGHUP); !underNohup {
		signals = append(signals, syscall.SIGHUP)
	}

	ctx, stop := signal.NotifyContext(ctx, signals...)
	defer stop()

	// A second Ctrl-C ends this process at once, and its children with it.
	context.AfterFunc(ctx, stop)
	log.SetLogger(logr.Discard())

	ask := prompt{IOStreams: o.IOStreams, yes: o.yes}

	// The secrets have used up standard input.
	if o.secretsFile == "-" {
		if terminal, err := os.Open("/dev/tty"); err == nil {
			defer terminal.Close() //nolint:errcheck // It is only read.

			ask.In = terminal
		}
	}

	o.run.Scheme, o.run.Out, o.run.Confirm, o.run.Offer = newScheme(), o.Out, ask.confirm, ask.offer
	o.run.Inspect, o.run.SystemPods = talos.InspectMaintenance, workload.AwaitedSystemPods
	o.run.Share, o.run.RunningConfigs = newSession(o.run.State, o.run.Folder.Cluster, o.run.Folder.StateKey, o.Out), analysis.RunningConfigs
	o.run.Share.TakeOver = o.takeOver
	o.run.Live = printers.IsTerminal(o.Out) && os.Getenv("TERM") != "dumb"

	err := up.Run(ctx, o.run)

	switch _, rejected := errors.AsType[*up.RefusalError](err); {
	case rejected:
		return &findingError{err}
	case err != nil && ctx.Err() != nil:
		return &findingError{errors.New("interrupted: run the command again to continue")}
	default:
		return o.run.State.Explain(err)
	}
}
