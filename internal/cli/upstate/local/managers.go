// SPDX-License-Identifier: Apache-2.0

package local

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	runtimev1 "sigs.k8s.io/cluster-api/api/runtime/v1beta2"

	"github.com/maesh-dev/ichor/internal/adapter/management"
	"github.com/maesh-dev/ichor/internal/adapter/process"
)

// SnapshotDirectory in the state directory is the root for etcd snapshots.
const SnapshotDirectory = "snapshots"

// ManagerFlags are further flags for Ichor's managers.
type ManagerFlags struct{ ControlPlane, Infrastructure []string }

// CheckFlags validates the user's extra flags by running each manager with --check-flags, which does not start it.
func (c Components) CheckFlags(ctx context.Context, flags ManagerFlags) error {
	for p, args := range map[provider][]string{controlPlane: flags.ControlPlane, infrastructure: flags.Infrastructure} {
		if len(args) == 0 {
			continue
		}

		binary, err := c.manager(p)
		if err != nil {
			return err
		}

		command := exec.CommandContext(ctx, binary.Path, slices.Concat(binary.Subcommand, []string{"--check-flags"}, args)...) //nolint:gosec // It is this program.
		if output, err := command.CombinedOutput(); err != nil {
			return fmt.Errorf("%s rejects its flags: %s", p.manager, cmp.Or(strings.TrimPrefix(strings.TrimSpace(string(output)), "error: "), err.Error()))
		}
	}

	return nil
}

// StartWebhooks starts the managers only for their webhooks: each watches its own namespace, which has no Clusters.
func (s *Server) StartWebhooks(ctx context.Context) error {
	return s.startManagers(ctx, []provider{core, bootstrap, controlPlane}, func(p provider) []string {
		return []string{"--namespace=" + s.installations[p].Namespace}
	})
}

// StartManagers starts all managers with empty caches.
func (s *Server) StartManagers(ctx context.Context, flags ManagerFlags) error {
	return s.startManagers(ctx, providers, func(p provider) []string {
		return map[provider][]string{controlPlane: flags.ControlPlane, infrastructure: flags.Infrastructure}[p]
	})
}

// StopManagers stops what StartWebhooks or StartManagers has started.
func (s *Server) StopManagers() error {
	var errs []error

	for _, manager := range s.managers {
		if manager != nil {
			errs = append(errs, manager.Stop())
		}
	}

	s.managers = nil

	return errors.Join(errs...)
}

func (s *Server) startManagers(ctx context.Context, selected []provider, flags func(provider) []string) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()

	if err := errors.Join(s.StopManagers(), s.install(ctx)); err != nil {
		return err
	}

	s.managers = make([]*process.Process, len(selected))
	group, ctx := errgroup.WithContext(ctx)

	for i, p := range selected {
		group.Go(func() (err error) {
			if err := s.AwaitAggregatedRoles(ctx, s.manifests[p].Others); err != nil {
				return err
			}

			binary, err := s.components.manager(p, append(s.flagsOf(p), flags(p)...)...)
			if err != nil {
				return err
			}

			s.managers[i], err = s.StartManager(ctx, management.Manager{Name: p.manager, Binary: binary, Installation: s.installations[p]})

			return err
		})
	}

	return group.Wait()
}

func (s *Server) flagsOf(p provider) []string {
	loopback := []string{"--webhook-host=" + management.Loopback, "--webhook-client-ca-name=" + management.CAFile}
	certificate, key := s.ClientCertificate()

	return map[provider][]string{
		core: {
			"--feature-gates=RuntimeSDK=true,InPlaceUpdates=true,MachineTaintPropagation=true",
			"--runtime-extension-client-cert-file=" + certificate, "--runtime-extension-client-key-file=" + key,
		},
		bootstrap:      loopback,
		infrastructure: {"--confirmed-at-admission"},
		controlPlane:   append(loopback, "--runs-outside", "--etcd-snapshot-by-default", "--etcd-snapshot-root="+s.state.Path(SnapshotDirectory)),
	}[p]
}

// install starts the garbage collector, and points the webhooks and runtime extension to this run's ports and CA, once.
func (s *Server) install(ctx context.Context) (err error) {
	if s.installations != nil {
		return nil
	}

	s.installations = map[provider]management.Installation{}

	if err := errors.Join(
		os.MkdirAll(s.state.Path(SnapshotDirectory), 0o700),
		s.StartControllerManager(ctx, s.components.binary(management.ControllerManager)),
	); err != nil {
		return err
	}

	dropExtensionWebhooks(s.manifests[core].Others)

	for _, p := range providers {
		if s.installations[p], err = s.Install(ctx, s.manifests[p]); err != nil {
			return err
		}
	}

	return s.Apply(ctx, &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": runtimev1.GroupVersion.String(), "kind": "ExtensionConfig", "metadata": map[string]any{"name": "ichor"},
		"spec": map[string]any{
			"clientConfig":      map[string]any{"url": s.installations[controlPlane].Webhooks.URL(), "caBundle": base64.StdEncoding.EncodeToString(s.CA())},
			"namespaceSelector": map[string]any{},
		},
	}})
}

// dropExtensionWebhooks removes the webhooks for ExtensionConfigs. The core manager does not start until the
// ExtensionConfig has the current port, so it could never admit that change.
func dropExtensionWebhooks(objects []*unstructured.Unstructured) {
	for _, object := range objects {
		if webhooks, ok := object.Object["webhooks"].([]any); ok {
			object.Object["webhooks"] = slices.DeleteFunc(webhooks, func(webhook any) bool {
				name, _, _ := unstructured.NestedString(webhook.(map[string]any), "name")

				return strings.Contains(name, ".extensionconfig.")
			})
		}
	}
}
