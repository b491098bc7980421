// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"context"
	"errors"
	"fmt"

	"github.com/siderolabs/talos/pkg/machinery/api/common"
	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	"github.com/siderolabs/talos/pkg/machinery/constants"
	configres "github.com/siderolabs/talos/pkg/machinery/resources/config"

	"github.com/maesh-dev/ichor/internal/adapter/bounded"
)

// shortestLogLine, in bytes, turns the size limit of a log into the number of lines to request.
const shortestLogLine = 64

// Dump is what a bug report needs of a node. Nothing in it is masked.
type Dump struct {
	Status DumpedStatus

	// Config is the active machine config.
	Config []byte

	// Logs holds the end of each log, by the name of its service or static pod.
	Logs map[string]string

	// Gaps are the reads that have failed.
	Gaps []error
}

// DumpedStatus is the state of a node and its services.
type DumpedStatus struct {
	Version  string          `json:"version"`
	Platform string          `json:"platform"`
	Stage    string          `json:"stage"`
	NotReady string          `json:"notReady,omitempty"`
	Services []DumpedService `json:"services"`
}

// DumpedService is the state of one service.
type DumpedService struct {
	ID        string `json:"id"`
	State     string `json:"state"`
	Healthy   *bool  `json:"healthy,omitempty"`
	LastEvent string `json:"lastEvent,omitempty"`
}

// logSource opens a log, of which only the last lines are needed.
type logSource struct {
	name string
	open func(ctx context.Context, lines int32) (chunks, error)
}

// Dump reads a node's config, services and logs. The logs share logBytes. It fails only if it cannot read the config.
func (n *Nodes) Dump(ctx context.Context, machine string, logBytes int) (*Dump, error) {
	found := &Dump{Logs: map[string]string{}}

	err := n.operate(ctx, machine, admin, func(ctx context.Context, s *session) (err error) {
		if found.Config, err = s.config(ctx, configres.ActiveID); err != nil {
			return err
		}

		found.Status = DumpedStatus{Version: s.facts.version, Platform: s.facts.platform, Stage: s.facts.stage, NotReady: s.facts.notReady()}

		sources := []logSource{s.kernelLog(), s.systemLog("controller-runtime")}
		sources = append(sources, s.dumpServices(ctx, found)...)
		sources = append(sources, s.staticPodLogs(ctx, found)...)
		s.readLogs(ctx, sources, logBytes/len(sources), found)

		return nil
	})

	return found, err
}

// dumpServices records the services, and returns the logs of those that have run.
func (s *session) dumpServices(ctx context.Context, found *Dump) (sources []logSource) {
	services, err := s.readServices(ctx)
	if err != nil {
		found.Gaps = append(found.Gaps, fmt.Errorf("services: %w", err))
	}

	for _, service := range services {
		found.Status.Services = append(found.Status.Services, DumpedService{service.ID, service.State, service.Healthy, service.lastEvent})

		if service.Running() || service.ran || service.lastFailure != "" {
			sources = append(sources, s.systemLog(service.ID))
		}
	}

	return sources
}

func (s *session) staticPodLogs(ctx context.Context, found *Dump) (sources []logSource) {
	if !s.facts.controlPlane {
		return nil
	}

	pods, err := s.readStaticPods(ctx)
	if err != nil {
		found.Gaps = append(found.Gaps, fmt.Errorf("static pods: %w", err))
	}

	for _, pod := range pods {
		sources = append(sources, logSource{pod.Component, func(ctx context.Context, lines int32) (chunks, error) {
			return s.conn.machine.Logs(ctx, &machineapi.LogsRequest{
				Namespace: constants.K8sContainerdNamespace, Driver: common.ContainerDriver_CRI, Id: "kube-system/" + pod.Name + ":" + pod.Component, TailLines: lines,
			})
		}})
	}

	return sources
}

func (s *session) systemLog(id string) logSource {
	return logSource{id, func(ctx context.Context, lines int32) (chunks, error) {
		return s.conn.machine.Logs(ctx, &machineapi.LogsRequest{Namespace: constants.SystemContainerdNamespace, Id: id, TailLines: lines})
	}}
}

func (s *session) kernelLog() logSource {
	return logSource{"kernel", func(ctx context.Context, _ int32) (chunks, error) {
		return s.conn.machine.Dmesg(ctx, &machineapi.DmesgRequest{})
	}}
}

// readLogs keeps up to limit bytes of each log. It drops a log that ends with an error, whose last line may be cut.
func (s *session) readLogs(ctx context.Context, sources []logSource, limit int, found *Dump) {
	for _, source := range sources {
		if s.failed.Load() || ctx.Err() != nil {
			found.Gaps = append(found.Gaps, errors.New("the remaining logs: the connection was lost, or the time was up"))

			return
		}

		tail := &bounded.Tail{Limit: limit}

		err := s.query(ctx, func(ctx context.Context) error {
			stream, err := source.open(ctx, int32(limit/shortestLogLine+1)) //nolint:gosec // The limit is a few megabytes.
			if err != nil {
				return err
			}

			return receive(tail, stream)
		})
		if err != nil {
			found.Gaps = append(found.Gaps, fmt.Errorf("log %s: %w", source.name, err))

			continue
		}

		found.Logs[source.name] = tail.String()
	}
}
