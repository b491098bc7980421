// SPDX-License-Identifier: Apache-2.0

package clusterctl

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/maesh-dev/ichor/internal/tools/release"
	"github.com/maesh-dev/ichor/test/framework/harness"
	"github.com/maesh-dev/ichor/test/framework/scratch"
	"github.com/maesh-dev/ichor/test/sim/pods"
	"github.com/maesh-dev/ichor/test/tools"
)

// The two Ichor versions in the clusterctl repository, as their managers report them. Version is this checkout.
// EarlierVersion is the release that upgrade tests start from; see makeEarlier.
const (
	EarlierVersion = "v0.1.0"
	Version        = harness.ProviderVersion
)

// Registry is a placeholder image registry.
const Registry = "registry.example.com/ichor"

// Options selects what is installable in addition to the core provider and Ichor.
type Options struct {
	// CAPD adds Cluster API's infrastructure provider for tests, as infrastructure provider docker.
	CAPD bool

	// Earlier adds a simulated earlier release of Ichor to the repository, for upgrade tests.
	Earlier bool

	// EarlierCheckout is a checkout of an older Ichor, which is published unmodified as EarlierVersion. Do not combine it
	// with Earlier.
	EarlierCheckout string

	// FastRetry runs a build of Cluster API's core manager that retries connecting to a workload cluster every second
	// instead of every 30.
	FastRetry bool

	// Oldest selects the oldest supported Cluster API, without FastRetry, and harness.Options.Oldest.
	Oldest bool

	// Confined runs Ichor's managers without the host's files; see pods.Image.
	Confined bool
}

// World is an initially empty management cluster with a clusterctl repository.
type World struct {
	*harness.ManagementCluster

	// Config is the path of the clusterctl configuration for the repository.
	Config string

	dir string
}

// Start starts a management cluster and fills a repository. Nothing is installed.
func Start(ctx context.Context, options Options) (*World, error) {
	dir, err := scratch.Dir("clusterctl")
	if err != nil {
		return nil, err
	}

	w := &World{dir: dir, Config: filepath.Join(dir, release.ConfigFile)}
	if err := w.start(ctx, options); err != nil {
		return nil, errors.Join(err, w.Stop())
	}

	return w, nil
}

func (w *World) start(ctx context.Context, options Options) error {
	providers := upstream(options)

	entries, err := w.addIchor(ctx, options)
	if err != nil {
		return err
	}

	for _, provider := range providers {
		entry, err := provider.addTo(ctx, w.Repository())
		if err != nil {
			return err
		}

		entries = append(entries, entry)
	}

	if err := release.WriteConfig(w.Config, entries); err != nil {
		return err
	}

	images, err := w.images(ctx, providers, options)
	if err != nil {
		return err
	}

	w.ManagementCluster, err = harness.StartManagementCluster(ctx, harness.Options{Images: images, Oldest: options.Oldest})

	return err
}

// Stop stops the cluster and deletes its files.
func (w *World) Stop() error {
	var err error
	if w.ManagementCluster != nil {
		err = w.ManagementCluster.Stop()
	}

	return errors.Join(err, scratch.Remove(w.dir))
}

// Repository returns the directory of the local clusterctl repository.
func (w *World) Repository() string { return filepath.Join(w.dir, "repository") }

// checkouts returns the source directory of each version of Ichor.
func (o Options) checkouts() (map[string]string, error) {
	root, err := tools.RepositoryRoot()

	checkouts := map[string]string{Version: root}
	if o.Earlier || o.EarlierCheckout != "" {
		checkouts[EarlierVersion] = cmp.Or(o.EarlierCheckout, root)
	}

	return checkouts, err
}

// addIchor puts versions of Ichor's providers into the repository.
func (w *World) addIchor(ctx context.Context, options Options) ([]release.Entry, error) {
	checkouts, err := options.checkouts()
	if err != nil {
		return nil, err
	}

	// Write the versions from oldest to newest, because each write replaces the repository's list of providers.
	for _, version := range slices.Sorted(maps.Keys(checkouts)) {
		if err := release.WriteRepository(ctx, release.Options{Root: checkouts[version], Version: version, Registry: Registry, Output: w.Repository()}); err != nil {
			return nil, err
		}
	}

	providers, err := release.Providers(checkouts[Version])
	if err != nil {
		return nil, err
	}

	if options.Earlier {
		if err := makeAllEarlier(w.Repository(), providers); err != nil {
			return nil, err
		}
	}

	return release.ReadConfig(filepath.Join(w.Repository(), release.ConfigFile))
}

// images maps each installable image to the binary that the harness runs for it.
func (w *World) images(ctx context.Context, providers []provider, options Options) (map[string]pods.Image, error) {
	images := map[string]pods.Image{}

	for _, provider := range providers {
		program, err := tools.Path(ctx, provider.tool)
		if err != nil {
			return nil, err
		}

		images[provider.imageName] = pods.Image{Program: program, ExclusivePorts: provider.exclusivePorts}
	}

	checkouts, err := options.checkouts()
	if err != nil {
		return nil, err
	}

	for version, root := range checkouts {
		own, err := release.Providers(root)
		if err != nil {
			return nil, err
		}

		for _, provider := range own {
			// Init installs the latest version of an infrastructure provider.
			if options.Earlier && version == EarlierVersion && provider.Type == "InfrastructureProvider" {
				continue
			}

			image := pods.Image{}

			if image.Program, err = harness.BuildProviderVersion(ctx, root, provider.Package, version); err != nil {
				return nil, err
			}

			if !provider.RepositoryOnly {
				image.LeaseNamespaceFlag = "--leader-elect-namespace"
				image.Confined = options.Confined
			}

			images[provider.Image+":"+version] = image
		}
	}

	return images, nil
}

// Run runs clusterctl against the management cluster and returns its stdout. An error includes stderr.
func (w *World) Run(ctx context.Context, arguments ...string) (string, error) {
	flags := []string{"--config", w.Config}
	if arguments[0] != "generate" {
		flags = append(flags, "--kubeconfig", w.KubeconfigPath())
	}

	return w.run(ctx, arguments, flags)
}

// Generate runs `clusterctl generate` with the management cluster's kubeconfig, which only `generate cluster` uses.
func (w *World) Generate(ctx context.Context, arguments ...string) (string, error) {
	return w.run(ctx, append([]string{"generate"}, arguments...), []string{"--config", w.Config, "--kubeconfig", w.KubeconfigPath()})
}

func (w *World) run(ctx context.Context, arguments, flags []string) (string, error) {
	command, err := tools.ClusterctlCommand(ctx, w.dir, append(arguments, flags...)...)
	if err != nil {
		return "", err
	}

	// Give clusterctl this process's environment, which may hold provider variables. Also turn off Cluster API's reconcile
	// rate limit, and enable ClusterClasses.
	command.Env = slices.Concat(os.Environ(), command.Env, []string{"EXP_RECONCILER_RATE_LIMITING=false", "CLUSTER_TOPOLOGY=true"})

	var output, messages bytes.Buffer

	command.Stdout = &output
	command.Stderr = &messages

	if err := command.Run(); err != nil {
		return output.String(), fmt.Errorf("clusterctl %s: %w\n%s", strings.Join(arguments, " "), err, messages.String())
	}

	return output.String(), nil
}

// Init installs Cluster API's core provider, a version of Ichor's, and infrastructure providers by name, and waits
// until they are available.
func (w *World) Init(ctx context.Context, version string, infrastructure ...string) error {
	arguments := []string{
		"init", "--core", "cluster-api", "--bootstrap", "ichor:" + version, "--control-plane", "ichor:" + version,
		"--wait-providers", "--wait-provider-timeout", "600",
	}

	if len(infrastructure) > 0 {
		arguments = append(arguments, "--infrastructure", strings.Join(infrastructure, ","))
	}

	_, err := w.Run(ctx, arguments...)

	return err
}
