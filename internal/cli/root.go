// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"github.com/siderolabs/gen/xslices"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/maesh-dev/ichor/internal/adapter/releasesfile"
	"github.com/maesh-dev/ichor/internal/cli/console"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
)

// Exit codes.
const (
	ExitFine     = 0
	ExitFindings = 1
	ExitUsage    = 2

	// ExitUnknown is for a storage check that could not reach a verdict.
	ExitUnknown = 3
)

// Main runs the CLI and returns its exit code. args has the form of os.Args, and version is the build version.
func Main(args []string, version string, streams genericiooptions.IOStreams) int {
	if err := releasesfile.Load(); err != nil {
		printErrors(streams.ErrOut, err)

		return ExitUsage
	}

	command := NewCommand(args[0], version, streams)
	command.SetArgs(args[1:])

	err := command.Execute()

	if printed := errors.Is(err, console.ErrFindings) || errors.Is(err, console.ErrUnknown); err != nil && !printed {
		printErrors(streams.ErrOut, err)
	}

	return exitCode(err)
}

// exitCode classifies the result of a command. docs/cli.md lists the outcomes.
func exitCode(err error) int {
	_, finding := errors.AsType[*console.FindingError](err)
	_, unreadable := errors.AsType[*manifest.UnreadableError](err)

	switch {
	case err == nil:
		return ExitFine
	case errors.Is(err, console.ErrFindings):
		return ExitFindings
	case errors.Is(err, console.ErrUnknown):
		return ExitUnknown
	case finding && !unreadable:
		return ExitFindings
	default:
		return ExitUsage
	}
}

func printErrors(stderr io.Writer, err error) {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		for _, each := range joined.Unwrap() {
			printErrors(stderr, each)
		}
	} else {
		console.PrintMessages(stderr, "error", err.Error())
	}
}

// NewCommand returns the root command. Its display name derives from program, the path used to invoke the binary.
func NewCommand(program, version string, streams genericiooptions.IOStreams) *cobra.Command {
	command := &cobra.Command{
		Use:   "clusterctl-ichor",
		Short: "Create, adopt, change and inspect Talos clusters",
		Long: `Create, adopt, change and inspect Talos clusters.

Start with validate for Cluster API manifests, init for new machines, or adopt for a running cluster. The last two write a folder, which up applies.
Only up, migrate, etcd restore, uninstall-hooks and the commands that request an action change a cluster.
The other commands read files, nodes or a management cluster. The long name of -f is --file or --filename.

Exit status: 0 success, 1 problems found, 2 usage error, unreadable input or unreachable management cluster, 3 no verdict from storage check.
Secrets are never shown unless --show-secrets is given.`,
		Annotations:       map[string]string{cobra.CommandDisplayNameAnnotation: displayName(program)},
		SilenceErrors:     true,
		SilenceUsage:      true,
		DisableAutoGenTag: true,
		RunE:              printHelp,
	}

	command.SetIn(streams.In)
	command.SetOut(streams.Out)
	command.SetErr(streams.ErrOut)
	command.SetFlagErrorFunc(func(command *cobra.Command, err error) error {
		return fmt.Errorf("%w (see '%s --help')", err, command.CommandPath())
	})

	withDir := func(each *cobra.Command) *cobra.Command { return withDirFlag(version, namingRole(each)) }

	addGroup(command, "Check manifests and configs",
		withDir(newValidateCommand(streams)),
		withDir(newRenderCommand(streams)),
		withDir(newExplainCommand(streams)),
		withDir(newDiffCommand(streams)),
		withDir(newImagesCommand(streams)),
	)
	addGroup(command, "Watch a cluster",
		withDir(newPlanCommand(streams)),
		withDir(newHistoryCommand(streams)),
		withDir(newUICommand(streams)),
		withDir(newSupportCommand(version, streams)),
		newStorageCommand(streams),
	)

	requests := xslices.Map(remedyCommands, func(r remedyCommand) *cobra.Command { return withDir(r.command(streams)) })
	addGroup(command, "Request an action", append(requests, withDir(newMaintenanceCommand(streams)))...)
	addGroup(command, "Back up and restore", withDir(newEtcdCommand(streams)))
	addGroup(command, "Move in or out",
		newAdoptCommand(streams),
		newMigrateCommand(streams),
		withDir(newExportCommand(streams)),
		newUninstallHooksCommand(streams),
	)
	addGroup(command, "Rewrite patches", newConvertCommand(streams), newModernizeCommand(streams), newPatchCommand(streams))
	addGroup(command, "Run a cluster from a folder", newInitCommand(streams), newUpCommand(version, streams))
	addGroup(command, "Other", newVersionCommand(version, streams))
	command.SetHelpCommandGroupID("Other")
	command.SetCompletionCommandGroupID("Other")
	command.SetGlobalNormalizationFunc(resolveFlagAlias)

	return command
}

func addGroup(root *cobra.Command, title string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: title, Title: title + ":"})

	for _, command := range commands {
		command.GroupID = title
		root.AddCommand(command)
	}
}

// resolveFlagAlias makes --filename, kubectl's long name of -f, an alias of --file. Ichor's releases have used both.
func resolveFlagAlias(_ *pflag.FlagSet, name string) pflag.NormalizedName {
	if name == "filename" {
		return "file"
	}

	return pflag.NormalizedName(name)
}

func printHelp(command *cobra.Command, _ []string) error { return command.Help() }

// displayName returns the command's name as a clusterctl or kubectl plugin.
func displayName(program string) string {
	name := strings.TrimSuffix(filepath.Base(program), ".exe")

	for _, host := range []string{"clusterctl", "kubectl"} {
		if plugin, ok := strings.CutPrefix(name, host+"-"); ok {
			return host + " " + plugin
		}
	}

	return "clusterctl ichor"
}
