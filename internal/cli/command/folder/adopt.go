// SPDX-License-Identifier: Apache-2.0

package folder

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"

	"k8s.io/cli-runtime/pkg/genericiooptions"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/console"
	"github.com/maesh-dev/ichor/internal/cli/generate/adopt"
	"github.com/maesh-dev/ichor/internal/cli/load/admission"
	"github.com/maesh-dev/ichor/internal/cli/load/input"
	"github.com/maesh-dev/ichor/internal/cli/load/secretsfile"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// adoptGCPercent trades memory for time. All configs stay in memory, and at Go's default the garbage collector takes a
// quarter of the time to scan them again and again.
const adoptGCPercent = 300

// AdoptOptions configure the adopt command.
type AdoptOptions struct {
	genericiooptions.IOStreams
	adopt.Options

	// Accepted are the paths of tolerated differences, and Allowed is the unparsed form of Allow.
	Accepted, Allowed []string

	Directory string
	Secrets   secretsfile.File

	// Talosconfig, TalosContext and Nodes select live nodes.
	Talosconfig, TalosContext string
	Nodes                     []string

	// Files replace the live nodes. Addresses have the form FILE=IP.
	Files, Addresses []string
}

func (o *AdoptOptions) validate() error {
	o.Directory = cmp.Or(o.Directory, o.Name)

	live := o.Talosconfig != "" || o.TalosContext != "" || len(o.Nodes) > 0
	_, versionErr := version.ParseKnownTalos(o.TalosVersion)

	switch {
	case o.Name == "":
		return errors.New("--name is required")
	case len(o.Files) > 0 && live:
		return errors.New("-f reads files instead of nodes: remove it, or remove --talosconfig, --talos-context and --nodes")
	case len(o.Files) == 0 && (len(o.Addresses) > 0 || o.TalosVersion != ""):
		return errors.New("--address and --talos-version describe files: add -f, or remove them")
	case o.TalosVersion != "" && versionErr != nil:
		return fmt.Errorf("--talos-version: %w", versionErr)
	default:
		return cmp.Or(checkNewCluster(o.Name, o.Namespace), checkEmptyFolder(o.Directory), o.Secrets.Complete(o.Directory))
	}
}

// Run reads the configs of a running cluster, and writes the manifests that render them.
func (o *AdoptOptions) Run(ctx context.Context) (err error) {
	if err := o.validate(); err != nil {
		return err
	}

	o.NodeLabel = infrastructurev1.HostLabel

	if o.Allow, err = input.ParseAllowed(o.Allowed); err != nil {
		return err
	}

	if os.Getenv("GOGC") == "" {
		defer debug.SetGCPercent(debug.SetGCPercent(adoptGCPercent))
	}

	nodes, notes, err := o.read(ctx)
	if err != nil {
		return err
	}

	model, err := adopt.Analyze(nodes, o.Options)
	if err != nil {
		return console.Finding(err)
	}

	folder, err := model.VerifiedFolder(o.Accepted, admission.Embedded())
	if err != nil {
		return console.Finding(err)
	}

	if err := o.Secrets.Write(o.Namespace, o.Name, folder.KubernetesCA, folder.Secrets); err != nil {
		return err
	}

	if err := writeFolder(o.Directory, folder.Files); err != nil {
		return err
	}

	console.PrintMessages(o.ErrOut, "note", append(notes, model.Notes...)...)

	return o.printSummary(folder, len(nodes))
}

func (o *AdoptOptions) printSummary(folder *adopt.Folder, nodes int) error {
	text := fmt.Sprintf("Wrote %s to %s. They render the configs of %s.\n%s\n\n",
		prose.Plural(len(folder.Files), "file"), o.Directory, prose.Plural(nodes, "node"), o.Secrets.Advice())

	if len(folder.Incomplete) > 0 {
		text += fmt.Sprintf("INCOMPLETE: no address is known for %s. Complete the files that are marked so, or pass --address FILE=IP.\n\n",
			prose.Names(folder.Incomplete))
	}

	_, err := fmt.Fprintf(o.Out, "%sReview the files, then take the cluster over. This changes no node:\n\n"+
		"  %s\n\nOr, with a management cluster of your own:\n\n"+
		"  %s\n  %s\n\nThen delete %s, which must be applied only once.\n",
		text, prose.ShellWords("clusterctl-ichor", "up", o.Directory, "--secrets-file", o.Secrets.Name), o.Secrets.KubectlApply(o.Directory),
		prose.ShellWords("clusterctl", "ichor", "plan", "-n", o.Namespace, "--cluster", o.Name), filepath.Join(o.Directory, adopt.ControlPlaneMachinesFile))

	return err
}
