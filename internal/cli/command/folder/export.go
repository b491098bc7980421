// SPDX-License-Identifier: Apache-2.0

package folder

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"k8s.io/cli-runtime/pkg/genericiooptions"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/cli/console"
	"github.com/maesh-dev/ichor/internal/cli/generate/export"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/cli/load/input"
	"github.com/maesh-dev/ichor/internal/cli/load/secretsfile"
	"github.com/maesh-dev/ichor/internal/core/scaffold"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
)

// exportedTalosconfigTTL equals that of talosctl gen config.
const exportedTalosconfigTTL = 365 * 24 * time.Hour

// ExportOptions configure the export command.
type ExportOptions struct {
	genericiooptions.IOStreams

	Connection         input.Connection
	Cluster, Directory string

	// Talos exports what talosctl needs, instead of the objects.
	Talos bool
}

// Run writes a live Cluster into the folder.
func (o *ExportOptions) Run(ctx context.Context) error {
	o.Directory = cmp.Or(o.Directory, o.Cluster)
	if err := checkEmptyFolder(o.Directory); err != nil {
		return err
	}

	c, cluster, err := o.Connection.Cluster(ctx, o.Cluster)
	if err != nil {
		return err
	}

	if o.Talos {
		return o.exportTalos(ctx, c, cluster)
	}

	result, err := export.Collect(ctx, c, cluster)
	if err != nil {
		return err
	}

	files := make([]scaffold.File, len(result.Objects))

	for i, object := range result.Objects {
		files[i].Name = strings.ToLower(object.GetKind()) + "-" + object.GetName() + ".yaml"

		if files[i].Content, err = yamlsyntax.Marshal(object); err != nil {
			return err
		}
	}

	if err := writeFolder(o.Directory, files); err != nil {
		return err
	}

	_, err = fmt.Fprintf(o.Out, "Wrote %s to %s. Back up these Secrets separately, with any of your infrastructure provider: %s\n",
		prose.Plural(len(files), "file"), o.Directory, strings.Join(append(result.Secrets, secrets.BundleName(cluster.Name)), ", "))
	if err != nil || len(result.Withheld) == 0 {
		return err
	}

	return console.Finding(fmt.Errorf("the folder lacks objects that appear to contain a credential: %s. "+
		"Move each credential to a Secret and export again, or add the object with kubectl get", strings.Join(result.Withheld, "; ")))
}

// exportTalos writes the credentials and node configs. It continues if a node is down, when a user may need them most.
func (o *ExportOptions) exportTalos(ctx context.Context, c client.Client, cluster *clusterv1.Cluster) error {
	pool := talos.NewPool(talos.Options{})
	defer pool.Close()

	nodes, err := analysis.ConnectNodes(ctx, c, pool, cluster)
	if err != nil {
		return err
	}

	files, err := talosCredentials(ctx, c, cluster, nodes)
	if err != nil {
		return err
	}

	var unread []error

	for _, machine := range nodes.Machines() {
		if node, err := nodes.Probe(ctx, machine); err != nil {
			unread = append(unread, fmt.Errorf("the config of Machine %s is missing; render --show-secrets prints the desired one: %w", machine, err))
		} else {
			files = append(files, scaffold.File{Name: filepath.Join("nodes", machine+".yaml"), Content: node.Active})
		}
	}

	if err := os.MkdirAll(filepath.Join(o.Directory, "nodes"), 0o700); err != nil {
		return err
	}

	for _, file := range files {
		if err := secretsfile.WritePrivate(filepath.Join(o.Directory, file.Name), file.Content); err != nil {
			return err
		}
	}

	if _, err := fmt.Fprintf(o.Out, "Wrote %s to %s. They hold the cluster's secrets.\n", prose.Plural(len(files), "file"), o.Directory); err != nil || unread == nil {
		return err
	}

	return console.Finding(errors.Join(unread...))
}

func talosCredentials(ctx context.Context, c client.Client, cluster *clusterv1.Cluster, nodes *talos.Nodes) ([]scaffold.File, error) {
	bundle, rotation, err := analysis.ReadBundle(ctx, c, cluster)
	if err != nil {
		return nil, err
	}

	var endpoints []string

	for _, node := range nodes.Observe(ctx) {
		if node.Host != "" {
			endpoints = append(endpoints, node.Host)
		}
	}

	slices.Sort(endpoints)

	encoded, bundleErr := secrets.Encode(bundle)

	talosconfig, err := secrets.Talosconfig(bundle, cluster.Name, endpoints, exportedTalosconfigTTL, time.Now())
	if err == nil {
		talosconfig, err = rotation.Trusting(talosconfig, cluster.Name)
	}

	return []scaffold.File{{Name: "secrets.yaml", Content: encoded}, {Name: "talosconfig", Content: talosconfig}}, errors.Join(bundleErr, err)
}
