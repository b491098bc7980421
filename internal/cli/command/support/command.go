// SPDX-License-Identifier: Apache-2.0

package support

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"k8s.io/cli-runtime/pkg/genericiooptions"
	"k8s.io/client-go/kubernetes"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/cli/console"
	"github.com/maesh-dev/ichor/internal/cli/load/input"
)

// maxWarnings is how many entries of missing.txt are also printed.
const maxWarnings = 10

// Options configure the support command.
type Options struct {
	genericiooptions.IOStreams

	Connection input.Connection

	// Cluster selects one of several in the namespace.
	Cluster string

	// File is the path of the archive, or empty for the default.
	File string

	// Version is that of the CLI.
	Version string

	// Timeout limits the reading, but not the writing.
	Timeout time.Duration

	// ManagerLogs are the log files of managers that run as local processes. Without any, the logs of Pods are read.
	ManagerLogs []string
}

// Run writes the archive. It fails only if it cannot find the Cluster or write the file.
func (o *Options) Run(ctx context.Context) error {
	if o.Timeout <= 0 {
		return fmt.Errorf("--timeout is %s: must be positive", o.Timeout)
	}

	// Discovery takes no context.
	if *o.Connection.Timeout == "0" {
		*o.Connection.Timeout = min(o.Timeout, stageTimeout).String()
	}

	c, namespace, err := o.Connection.Connect()
	if err != nil {
		return err
	}

	config, err := o.Connection.ToRESTConfig()
	if err != nil {
		return err
	}

	clientset, err := kubernetes.NewForConfig(config)
	if err != nil {
		return err
	}

	return o.write(ctx, c, clientset, namespace)
}

func (o *Options) write(ctx context.Context, c client.Reader, clientset kubernetes.Interface, namespace string) error {
	ctx, cancel := context.WithTimeout(ctx, o.Timeout)
	defer cancel()

	cluster, tcp, err := input.FindControlPlane(ctx, c, namespace, o.Cluster)
	if err != nil {
		return err
	}

	name := "ichor-support-" + cluster.Name + "-" + time.Now().UTC().Format("20060102T150405Z")
	path := cmp.Or(o.File, name+".tar.gz")

	if err := checkNewFile(path); err != nil {
		return err
	}

	found := &collector{reader: c, clientset: clientset, cluster: cluster, tcp: tcp, progress: o.ErrOut, secrets: secretSet{}}
	found.collect(ctx, o.Version, o.ManagerLogs)
	found.report("Masking secrets, and writing %s", path)

	content, missing, err := found.archive(name, maxArchive)
	if err != nil {
		return err
	}

	if err := os.WriteFile(path, content, 0o600); err != nil {
		return fmt.Errorf("write the archive: %w", err)
	}

	console.PrintMessages(o.ErrOut, "warning", missing[:min(len(missing), maxWarnings)]...)

	_, err = fmt.Fprintf(o.Out, "Wrote %s (%d KiB). Entries in its %s: %d. It has your names and addresses, so read it before you post it\n",
		path, len(content)>>10+1, missingFile, len(missing))

	return err
}

// checkNewFile rejects a path before the slow part of the command.
func checkNewFile(path string) error {
	switch _, err := os.Lstat(path); {
	case err == nil:
		return fmt.Errorf("%s already exists: delete it, or choose another file", path)
	case !errors.Is(err, fs.ErrNotExist):
		return err
	}

	probe, err := os.CreateTemp(filepath.Dir(path), ".ichor-support-*")
	if err != nil {
		return fmt.Errorf("cannot create %s: %w; choose a file in a writable directory", path, errors.Unwrap(err))
	}

	return errors.Join(probe.Close(), os.Remove(probe.Name()))
}
