// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"fmt"
	"strings"
	"sync"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	bootstrapcrd "github.com/maesh-dev/ichor/config/bootstrap/crd"
	controlplanecrd "github.com/maesh-dev/ichor/config/controlplane/crd"
	infrastructurecrd "github.com/maesh-dev/ichor/config/infrastructure/crd"
	"github.com/maesh-dev/ichor/internal/cli/admission"
	"github.com/maesh-dev/ichor/internal/cli/analysis"
	"github.com/maesh-dev/ichor/internal/cli/inventory"
	"github.com/maesh-dev/ichor/internal/cli/manifest"
)

const filesHelp = `FILE is a manifest with one or more YAML or JSON documents, a directory of them, or "-" for standard input. These kinds
are read: Cluster, Machine, MachinePool, MachineDeployment and MachineSet of Cluster API; TalosConfig, TalosConfigTemplate,
TalosClusterConfig, TalosConfigPatch, TalosStorage, TalosControlPlane, TalosHost and TalosHostMachineTemplate; Secret and ConfigMap.
A TalosControlPlane, MachineDeployment or MachineSet represents the machine that it would create, named NAME-template, or one machine for
each TalosHost that it can claim, named after the host. A TalosControlPlaneTemplate is checked by itself. In messages, documents are
counted from 0.

Without -f, these kinds are read from a namespace of the management cluster, selected with kubectl's flags.`

// inputOptions are the flags of commands that read manifests.
type inputOptions struct {
	genericiooptions.IOStreams

	files      []string
	recursive  bool
	namespace  string
	verbose    bool
	connection connection
}

func (o *inputOptions) addTo(command *cobra.Command) {
	flags := command.Flags()
	flags.StringArrayVarP(&o.files, "file", "f", nil, `manifest, directory, or "-" for standard input; may be repeated`)
	flags.BoolVarP(&o.recursive, "recursive", "R", false, "read subdirectories too")
	o.connection = addConnectionFlags(command)
	flags.BoolVarP(&o.verbose, "verbose", "v", false, "report ignored objects")
}

// complete treats positional arguments as files, which is how a shell expands -f *.yaml.
func (o *inputOptions) complete(args []string) {
	if len(o.files) > 0 {
		o.files = append(o.files, args...)
	}
}

// runE returns a RunE that completes and validates the options, and then runs the command.
func (o *inputOptions) runE(validate cobra.PositionalArgs, run func(context.Context) error) func(*cobra.Command, []string) error {
	return func(command *cobra.Command, args []string) error {
		o.complete(args)

		if err := validate(command, args); err != nil {
			return err
		}

		return run(command.Context())
	}
}

func (o *inputOptions) validate(command *cobra.Command, args []string) error {
	if len(o.files) == 0 {
		if len(args) > 0 {
			return noArguments(command, args)
		}

		// Without any kubeconfig, kubectl's libraries would try localhost:8080.
		if config, err := o.connection.ToRawKubeConfigLoader().RawConfig(); err == nil && len(config.Clusters) == 0 && *o.connection.APIServer == "" {
			return usagef("-f is required without a kubeconfig: specify the manifests to read (see '%s --help')", command.CommandPath())
		}
	}

	o.namespace = metav1.NamespaceDefault
	if command.Flags().Changed("namespace") {
		o.namespace = *o.connection.Namespace
	}

	if errs := validation.IsDNS1123Label(o.namespace); len(errs) > 0 {
		return usagef("--namespace is %q: %s", o.namespace, strings.Join(errs, "; "))
	}

	return nil
}

// loadRules compiles the embedded CRDs once, because that is expensive.
var loadRules = sync.OnceValues(func() (*admission.Rules, error) {
	return admission.Load(bootstrapcrd.Bases(), controlplanecrd.Bases(), infrastructurecrd.Bases())
})

// load reads the files, or the live cluster if there are none. It returns an error only for unreadable input; invalid
// objects are recorded in the set.
func (o *inputOptions) load(ctx context.Context) (*manifest.Set, error) {
	if len(o.files) == 0 {
		c, namespace, err := o.connection.connect()
		if err != nil {
			return nil, err
		}

		return manifest.LoadLive(ctx, c, namespace, o.printNote)
	}

	rules, err := loadRules()
	if err != nil {
		return nil, fmt.Errorf("load embedded CRDs: %w", err)
	}

	files := manifest.Files{Names: o.files, Recursive: o.recursive, RecursiveFlag: "-R", Stdin: o.In, Note: o.printNote}

	set, err := manifest.Load(files, o.namespace, rules)
	if err != nil {
		return nil, err
	}

	o.noteIgnored(set)

	return set, nil
}

func (o *inputOptions) noteIgnored(set *manifest.Set) {
	for _, object := range set.Ignored {
		o.note("%s: %s %s does not affect machine configs and is ignored", object.Location, object.GVK.GroupVersion(), object.Ref)
	}
}

func (o *inputOptions) printNote(message string) { o.tell("note", message) }

// notes returns where an analysis prints its remarks.
func (o *inputOptions) notes() analysis.Notes {
	return analysis.Notes{Important: o.printNote, Verbose: func(message string) { o.note("%s", message) }}
}

// note prints a message if -v is set.
func (o *inputOptions) note(format string, args ...any) {
	if o.verbose {
		o.tell("note", fmt.Sprintf(format, args...))
	}
}

// tell writes a line to stderr. Write errors are ignored, because there is nowhere to report them.
func (o *inputOptions) tell(severity, message string) {
	_, _ = fmt.Fprintf(o.ErrOut, "%s: %s\n", severity, message)
}

// subject returns the named machine. It reports unresolved references only if the machine is not found, because they may be
// the cause.
func (o *inputOptions) subject(set *manifest.Set, name string) (*inventory.Subject, error) {
	missing := analysis.NewFindings(set)

	subject, err := choose(missing.Subjects(o.notes().Verbose), name)
	if err != nil && o.tellAll(missing) != nil {
		return nil, errFindings
	}

	return subject, err
}

func choose(subjects []*inventory.Subject, name string) (*inventory.Subject, error) {
	var chosen, known []string

	var subject *inventory.Subject

	for _, each := range subjects {
		known = append(known, each.Ref.String())

		if each.Matches(name) {
			subject = each
			chosen = append(chosen, each.Ref.String())
		}
	}

	if len(chosen) == 0 {
		for _, each := range subjects {
			if each.MatchesHost(name) {
				subject = each
				chosen = append(chosen, each.Ref.String())
			}
		}
	}

	switch {
	case len(chosen) == 1:
		return subject, nil
	case len(chosen) > 1:
		return nil, usagef("--machine %q is ambiguous: %s; write KIND/NAME or NAMESPACE/NAME", name, strings.Join(chosen, ", "))
	case len(known) == 0:
		return nil, usagef("--machine %q: the input has no machine that Ichor manages", name)
	default:
		return nil, usagef("--machine %q is not in the input; available: %s", name, strings.Join(known, ", "))
	}
}

// tellAll writes the findings to the error stream, errors last, and returns errFindings when there are errors.
func (o *inputOptions) tellAll(found *analysis.Findings) error {
	for _, severity := range []analysis.Severity{analysis.SeverityWarning, analysis.SeverityError} {
		for _, each := range found.All() {
			if each.Severity == severity {
				o.tell(string(severity), each.String())
			}
		}
	}

	if found.Count(analysis.SeverityError) > 0 {
		return errFindings
	}

	return nil
}
