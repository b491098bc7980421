// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"fmt"
	"strings"
	"sync"

	"github.com/siderolabs/gen/xslices"
	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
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

// crdRules compiles the embedded CRDs once, because that is expensive. They cannot be invalid in a binary whose tests pass.
var crdRules = sync.OnceValue(func() *admission.Rules {
	rules, err := admission.Load(bootstrapcrd.Bases(), controlplanecrd.Bases(), infrastructurecrd.Bases())
	utilruntime.Must(err)

	return rules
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

	files := manifest.Files{Names: o.files, Recursive: o.recursive, RecursiveFlag: "-R", Stdin: o.In, Note: o.printNote}

	set, err := manifest.Load(files, o.namespace, crdRules())
	if err != nil {
		return nil, err
	}

	o.noteIgnored(set)

	return set, nil
}

func (o *inputOptions) noteIgnored(set *manifest.Set) {
	for _, object := range set.Ignored {
		o.printVerbose(fmt.Sprintf("%s: %s %s does not affect machine configs and is ignored", object.Location, object.GVK.GroupVersion(), object.Ref))
	}
}

func (o *inputOptions) printNote(message string) { printMessages(o.ErrOut, "note", message) }

// notes returns where an analysis prints its remarks.
func (o *inputOptions) notes() analysis.Notes {
	return analysis.Notes{Important: o.printNote, Verbose: o.printVerbose}
}

// printVerbose prints a note if -v is set.
func (o *inputOptions) printVerbose(message string) {
	if o.verbose {
		o.printNote(message)
	}
}

// subject returns the named machine. It reports unresolved references only if the machine is not found, because they may be
// the cause.
func (o *inputOptions) subject(set *manifest.Set, name string) (*inventory.Subject, error) {
	missing := analysis.NewFindings(set)

	subject, err := findMachine(missing.Subjects(o.printVerbose), name)
	if err != nil && o.printFindings(missing) != nil {
		return nil, errFindings
	}

	return subject, err
}

func findMachine(subjects []*inventory.Subject, name string) (*inventory.Subject, error) {
	matching := xslices.Filter(subjects, func(each *inventory.Subject) bool { return each.Matches(name) })
	if len(matching) == 0 {
		matching = xslices.Filter(subjects, func(each *inventory.Subject) bool { return each.MatchesHost(name) })
	}

	switch {
	case len(matching) == 1:
		return matching[0], nil
	case len(matching) > 1:
		return nil, usagef("--machine %q is ambiguous: %s; write KIND/NAME or NAMESPACE/NAME", name, joinRefs(matching))
	case len(subjects) == 0:
		return nil, usagef("--machine %q: the input has no machine that Ichor manages", name)
	default:
		return nil, usagef("--machine %q is not in the input; available: %s", name, joinRefs(subjects))
	}
}

func joinRefs(subjects []*inventory.Subject) string {
	return strings.Join(xslices.Map(subjects, func(subject *inventory.Subject) string { return subject.Ref.String() }), ", ")
}

// printFindings writes the findings to the error stream, errors last, and returns errFindings when there are errors.
func (o *inputOptions) printFindings(found *analysis.Findings) error {
	for _, severity := range []analysis.Severity{analysis.SeverityWarning, analysis.SeverityError} {
		for _, each := range found.All() {
			if each.Severity == severity {
				printMessages(o.ErrOut, string(severity), each.String())
			}
		}
	}

	if found.Count(analysis.SeverityError) > 0 {
		return errFindings
	}

	return nil
}
