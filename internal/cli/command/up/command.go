// SPDX-License-Identifier: Apache-2.0

package up

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"sync"
	"syscall"

	"github.com/go-logr/logr"
	"k8s.io/cli-runtime/pkg/printers"
	"k8s.io/klog/v2"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/cli/console"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/cli/load/input"
	"github.com/maesh-dev/ichor/internal/cli/load/secretsfile"
	"github.com/maesh-dev/ichor/internal/cli/upstate/local"
	"github.com/maesh-dev/ichor/internal/cli/upstate/share"
	"github.com/maesh-dev/ichor/internal/cli/upstate/share/statekey"
)

// CommandOptions configure the up command. It derives the Options that are not flags.
type CommandOptions struct {
	Options

	// Input reads the folder.
	Input input.Options

	// Version is that of the CLI.
	Version string

	SecretsFile string
	TakeOver    bool
}

// Run applies a folder, and follows its cluster until it is up to date or the process gets a signal.
func (o *CommandOptions) Run(ctx context.Context, directory string) error {
	if err := o.complete(ctx, directory); err != nil {
		return err
	}

	if err := o.checkFlags(ctx); err != nil {
		return err
	}

	return o.start(ctx)
}

// complete reads and validates the folder, and finds its state. It changes nothing.
func (o *CommandOptions) complete(ctx context.Context, directory string) (err error) {
	if info, err := os.Stat(directory); err != nil || !info.IsDir() {
		return fmt.Errorf("%s is not a folder: create one with init or adopt", directory)
	}

	o.Input.Files = []string{directory}
	if o.SecretsFile != "" {
		o.Input.Files = append(o.Input.Files, o.SecretsFile)
	}

	set, err := o.Input.Load(ctx)
	if err != nil {
		return err
	}

	result := analysis.Validate(set, o.Input.Notes())
	o.Warn = func() {
		for _, finding := range withoutStored(result.Findings, o.State) {
			console.PrintMessages(o.Input.ErrOut, string(finding.Severity), finding.String())
		}
	}

	if !result.Valid {
		o.Warn()

		return console.ErrFindings
	}

	if o.Folder, err = NewFolder(directory, o.SecretsFile, set); err != nil {
		return console.Finding(err)
	}

	if o.Components, err = local.FindComponents(); err != nil {
		return err
	}

	if o.State, err = local.Find(o.Folder.Cluster, o.Version, addressesIn(set)...); err != nil {
		return err
	}

	// A first run starts over with the secrets file beside the folder. Later runs skip it: it may need a passphrase.
	if beside := secretsfile.Beside(directory); o.SecretsFile == "" && !o.State.Created && isFile(beside) {
		o.SecretsFile = beside

		return o.complete(ctx, directory)
	}

	return nil
}

// withoutStored drops "object is missing" findings if an earlier run has stored that object. state may be nil.
func withoutStored(findings []*analysis.Finding, state *local.State) []*analysis.Finding {
	return slices.DeleteFunc(slices.Clone(findings), func(finding *analysis.Finding) bool {
		return state != nil && slices.ContainsFunc(state.Objects, func(entry local.Entry) bool { return entry.Keep && entry.Ref == finding.Absent })
	})
}

func isFile(name string) bool {
	info, err := os.Stat(name)

	return err == nil && !info.IsDir()
}

// newSession returns a session for sharing the state, named after this computer's host name and user if they are known.
func newSession(state *local.State, cluster *clusterv1.Cluster, key *statekey.Key, out io.Writer) *share.Session {
	host, _ := os.Hostname()
	name := fmt.Sprintf("up on %s (%s)", cmp.Or(host, "a computer"), cmp.Or(os.Getenv("USER"), state.Dir))

	return &share.Session{State: state, Cluster: cluster, Scheme: input.NewScheme(), Given: key, Name: name, Connect: share.Connect, Out: out}
}

func (o *CommandOptions) start(ctx context.Context) error {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if underNohup := signal.Ignored(syscall.SIGHUP); !underNohup {
		signals = append(signals, syscall.SIGHUP)
	}

	ctx, stop := signal.NotifyContext(ctx, signals...)
	defer stop()

	// A second Ctrl-C ends this process at once, and its children with it.
	context.AfterFunc(ctx, stop)
	discardLibraryLogs()

	ask := console.Prompt{IOStreams: o.Input.IOStreams, Yes: o.Yes}

	// The secrets have used up standard input.
	if o.SecretsFile == "-" {
		if terminal, err := os.Open("/dev/tty"); err == nil {
			defer terminal.Close() //nolint:errcheck // It is only read.

			ask.In = terminal
		}
	}

	o.Scheme = input.NewScheme()
	o.Out = o.Input.Out
	o.Confirm = ask.Confirm
	o.Offer = ask.Offer
	o.Inspect = talos.InspectMaintenance
	o.SystemPods = workload.AwaitedSystemPods
	o.Share = newSession(o.State, o.Folder.Cluster, o.Folder.StateKey, o.Input.Out)
	o.RunningConfigs = analysis.RunningConfigs
	o.Share.TakeOver = o.TakeOver
	o.Live = printers.IsTerminal(o.Input.Out) && os.Getenv("TERM") != "dumb"

	err := Run(ctx, o.Options)

	switch _, rejected := errors.AsType[*RefusalError](err); {
	case rejected:
		return console.Finding(err)
	case err != nil && ctx.Err() != nil:
		return console.Finding(errors.New("interrupted: run the command again to continue"))
	default:
		return o.State.Explain(err)
	}
}

// discardLibraryLogs keeps the clients' log lines out of the progress. Their errors are also returned.
var discardLibraryLogs = sync.OnceFunc(func() {
	log.SetLogger(logr.Discard())
	klog.SetLogger(logr.Discard())
})
