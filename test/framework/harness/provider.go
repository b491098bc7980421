// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/maesh-dev/ichor/internal/adapter/management"
	"github.com/maesh-dev/ichor/internal/adapter/process"
	"github.com/maesh-dev/ichor/test/tools"
)

// providerGrace is a manager's termination grace period, as in its Deployment.
const providerGrace = 10 * time.Second

// providerTimeout bounds the start of a manager on a busy machine.
const providerTimeout = 2 * time.Minute

// ProviderVersion is the version that managers built from this checkout report.
const ProviderVersion = "v0.1.1"

// providerTags are the Makefile's build tags.
const providerTags = "kustomize_disable_go_plugin_support,grpcnotrace"

// BuildProvider builds the manager in a directory of the checkout, such as "bootstrap", and returns its path. The path
// is the same for all suites, so the go command links the manager again only when its source has changed.
func BuildProvider(ctx context.Context, provider string) (string, error) {
	root, err := tools.RepositoryRoot()
	if err != nil {
		return "", err
	}
	return BuildProviderVersion(ctx, root, provider, ProviderVersion)
}

// BuildProviderVersion is like BuildProvider, but builds the checkout in root with the given version.
func BuildProviderVersion(ctx context.Context, root, provider, version string) (string, error) {
	path := filepath.Join(root, "bin", "test-managers", version, "ichor-"+strings.ReplaceAll(provider, "/", "-")+"-manager")
	flags := "-s -w -X main.version=" + version
	build := exec.CommandContext(ctx, "go", "build", "-buildvcs=false", "-tags="+providerTags, "-ldflags", flags, "-o", path, "./"+provider)
	build.Dir = root
	if output, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build the %s manager: %w\n%s", provider, err, output)
	}
	return path, nil
}

// ProviderOptions configures a provider's manager process.
type ProviderOptions struct {
	// Name identifies the process's log, and must be unique in the cluster.
	Name string

	// Program is the binary from BuildProvider.
	Program string

	// Subcommand selects the manager if Program is the CLI.
	Subcommand []string

	// Kubeconfig determines the manager's permissions, for example the UserKubeconfig of its ServiceAccount.
	Kubeconfig string

	// Webhooks is the address and certificate with which the manager serves its webhooks.
	Webhooks management.WebhookServer

	// Args are extra flags.
	Args []string

	// Env holds extra environment variables, as NAME=VALUE.
	Env []string

	// Unready makes StartProvider return without waiting for readiness, for tests that kill the manager at any time.
	Unready bool
}

// Provider is a provider's manager that runs as a process of its own, as in a pod.
type Provider struct {
	process *process.Process

	// HealthURL is the address of /healthz and /readyz.
	HealthURL string

	// DiagnosticsAddress is the host and port of the diagnostics endpoint.
	DiagnosticsAddress string
}

// StartProvider starts a manager and waits until its webhooks respond, whether or not it is the leader. The cluster's
// Stop also stops it.
func (mc *ManagementCluster) StartProvider(ctx context.Context, options ProviderOptions) (*Provider, error) {
	health, err := mc.ports.Port()
	if err != nil {
		return nil, err
	}
	diagnostics, err := mc.ports.Port()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, providerTimeout)
	defer cancel()
	provider := &Provider{HealthURL: "http://" + management.Address(health), DiagnosticsAddress: management.Address(diagnostics)}
	ready := management.Responds(provider.HealthURL+"/readyz", nil)
	if options.Unready {
		ready = func(context.Context) error { return nil }
	}
	endpoints := []string{"--health-addr=" + management.Address(health), "--diagnostics-address=" + provider.DiagnosticsAddress}
	provider.process, err = mc.StartManager(ctx, management.Manager{
		Name: options.Name, Grace: providerGrace, Ready: ready,
		Binary:       management.Binary{Path: options.Program, Subcommand: options.Subcommand, Args: append(endpoints, options.Args...), Env: options.Env},
		Installation: management.Installation{Kubeconfig: options.Kubeconfig, Webhooks: options.Webhooks},
	})
	if err != nil {
		return nil, err
	}
	return provider, nil
}

// Kill kills the manager to simulate a node failure, and waits for it to exit.
func (p *Provider) Kill() error {
	return p.process.Kill()
}

// Stop terminates the manager as the kubelet does. It returns an error if the manager had to be killed, had already
// exited, or failed.
func (p *Provider) Stop() error {
	if err := p.process.Stop(); err != nil {
		return err
	}
	if err := p.process.Exit(); err != nil {
		return fmt.Errorf("%s: %w", p.process.Name, err)
	}
	return nil
}

// Done is closed when the manager is gone, for whatever reason.
func (p *Provider) Done() <-chan struct{} { return p.process.Done() }

// PID returns the process ID.
func (p *Provider) PID() int { return p.process.PID() }

// Log returns what the manager has written so far.
func (p *Provider) Log() (string, error) {
	content, err := os.ReadFile(p.process.LogFile())
	return string(content), err
}
