// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/maesh-dev/ichor/internal/cli/dump"
	"github.com/maesh-dev/ichor/internal/cli/manifest"
	"github.com/maesh-dev/ichor/internal/cli/ui"
	"github.com/maesh-dev/ichor/internal/cli/ui/fleet"
)

// headerTimeout closes connections that send no request.
const headerTimeout = 10 * time.Second

type uiOptions struct {
	inputOptions

	listen        string
	allNamespaces bool
	storageDumps  []string
}

func newUICommand(streams genericiooptions.IOStreams) *cobra.Command {
	o := &uiOptions{inputOptions: inputOptions{IOStreams: streams}}

	command := &cobra.Command{
		Use:   "ui [-f FILE...]",
		Short: "Show clusters, plans, machine configs and storage in a browser",
		Long: `Serve a read-only web view of clusters, plans, machine configs and storage, and print its URL. It runs until you interrupt it.

It listens only on a loopback address. The URL contains a random token: anyone who has it can see what you can, except secrets,
which are always masked.

` + filesHelp,
		Example: `  clusterctl ichor ui -n fleet
  clusterctl ichor ui -A --listen 127.0.0.1:8080
  clusterctl ichor ui -f cluster/ --storage-dump supportbundle.zip`,
		RunE: o.runE(o.validate, o.run),
	}

	o.addTo(command)
	command.Flags().StringVar(&o.listen, "listen", "127.0.0.1:0", "loopback address and port; port 0 selects a free one")
	command.Flags().BoolVarP(&o.allNamespaces, "all-namespaces", "A", false, "show all namespaces of the management cluster")
	command.Flags().StringArrayVar(&o.storageDumps, "storage-dump", nil, "with -f: Longhorn dump or support bundle, as for storage check; may be repeated")

	return command
}

func (o *uiOptions) validate(command *cobra.Command, args []string) error {
	switch {
	case len(o.files) > 0 && o.allNamespaces:
		return usagef("--all-namespaces cannot be used with -f, which shows all objects of the files")
	case len(o.files) == 0 && len(o.storageDumps) > 0:
		return usagef("--storage-dump needs -f: without it, Longhorn is read from the workload cluster")
	default:
		return o.inputOptions.validate(command, args)
	}
}

func (o *uiOptions) run(ctx context.Context) error {
	listener, err := ui.Listen(o.listen)
	if err != nil {
		return usagef("--listen is %q: %w", o.listen, err)
	}
	defer listener.Close() //nolint:errcheck // The server has usually closed it.

	options := ui.Options{Rules: crdRules()}

	if len(o.files) > 0 {
		options.Scope = "Files: " + strings.Join(o.files, ", ")
		options.Source, err = o.readFiles(ctx)
	} else {
		options.Source, options.Scope, err = o.watch(ctx)
	}

	if err != nil {
		return err
	}

	guard := ui.NewGuard(ui.NewHandler(options), listener.Addr())
	server := &http.Server{Handler: guard, ReadHeaderTimeout: headerTimeout}

	defer context.AfterFunc(ctx, func() { _ = server.Close() })() // Serve reports the result.

	if _, err := fmt.Fprintln(o.Out, guard.URL()); err != nil {
		return fmt.Errorf("write the output: %w", err)
	}

	o.printNote("open this URL in a browser, and press Ctrl+C to stop")

	if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
		return err
	}

	return nil
}

func (o *uiOptions) readFiles(ctx context.Context) (_ *fleet.Files, err error) {
	options := fleet.FilesOptions{
		Manifests: manifest.Files{Names: o.files, Recursive: o.recursive, RecursiveFlag: "-R", Note: o.printNote},
		Namespace: o.namespace, Rules: crdRules(),
	}

	for _, name := range o.files {
		if info, err := os.Stat(name); err == nil && !info.IsDir() && !info.Mode().IsRegular() {
			return nil, usagef("%s can be read only once, and ui reads its files again: pipe it to -f - instead", name)
		}
	}

	if slices.Contains(o.files, manifest.Stdin) {
		if options.Stdin, err = manifest.Read(manifest.Stdin, o.In); err != nil {
			return nil, err
		}
	}

	if len(o.storageDumps) > 0 {
		if options.Storage, err = dump.Read(dump.Files{Names: o.storageDumps, Stdin: o.In, Note: o.printNote}); err != nil {
			return nil, err
		}
	}

	files, err := fleet.ReadFiles(ctx, options)
	if err != nil {
		return nil, err
	}

	o.noteIgnored(files.Snapshot(ctx).Set)

	return files, nil
}

// watch returns the management cluster and its description.
func (o *uiOptions) watch(ctx context.Context) (*fleet.Live, string, error) {
	c, namespace, err := o.connection.connect()
	if err != nil {
		return nil, "", err
	}

	scope := "Namespace " + namespace
	if o.allNamespaces {
		namespace, scope = metav1.NamespaceAll, "All namespaces"
	}

	if config, err := o.connection.ToRawKubeConfigLoader().RawConfig(); err == nil && config.CurrentContext != "" {
		scope += " of " + cmp.Or(*o.connection.Context, config.CurrentContext)
	}

	return fleet.Watch(ctx, c, namespace), scope, nil
}
