// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	"google.golang.org/protobuf/types/known/emptypb"
)

// Service is a service of Talos.
type Service struct {
	// ID is the service name, such as etcd, kubelet or apid.
	ID string

	// State is the Talos service state, such as Running, Preparing or Failed.
	State string

	// Healthy is the health check result. It is nil if there is no check or it has not run yet.
	Healthy *bool

	// Error is the last error of a service that has failed or keeps exiting, without secrets. It may be empty even then.
	Error string

	// exits counts the failed runs since the service was last started or healthy. lastFailure is the event of the last one.
	exits       int
	lastFailure string

	// lastEvent tells what a waiting service waits for.
	lastEvent string

	// run changes whenever the service stops or exits.
	run string

	// stopped is when it last did not run.
	stopped time.Time

	// ran is true if a process of the service has started in this boot. firstEvent is the oldest that Talos still has.
	ran        bool
	firstEvent time.Time
}

// States of services. Source: Talos, internal/app/machined/pkg/system/events.
const (
	serviceStarting = "Starting"
	serviceWaiting  = "Waiting"
	serviceRunning  = "Running"
	serviceFinished = "Finished"
	serviceSkipped  = "Skipped"
	serviceFailed   = "Failed"
)

// Running is true when the service runs, healthy or not.
func (s Service) Running() bool { return s.State == serviceRunning }

// Required reports whether a Kubernetes node needs the service. Others, especially extensions, may wait forever, for
// example for a guest agent's device; Talos ignores them for readiness after boot. Source: Talos,
// internal/app/machined/pkg/controllers/runtime, MachineStatusController. This list adds containerd and cri, which
// everything depends on.
func (s Service) Required() bool { return slices.Contains(requiredServices, s.ID) }

var requiredServices = []string{"apid", "containerd", "cri", etcdService, "kubelet", "machined", "trustd"}

// failing reports whether a required service failed and has not been healthy since, even if a restart is running now.
func (s Service) failing() bool {
	healthy := s.Running() && s.Healthy != nil && *s.Healthy

	return s.lastFailure != "" && s.Required() && !healthy
}

// Problem describes why the service is unhealthy, or returns "".
func (s Service) Problem() string {
	switch {
	case s.Error != "":
		return fmt.Sprintf("service %s is failing: %s", s.ID, s.Error)
	case s.State != serviceRunning && s.State != serviceFinished && s.State != serviceSkipped:
		return fmt.Sprintf("service %s is %s", s.ID, strings.ToLower(s.State))
	case s.failing(), s.Healthy != nil && !*s.Healthy && s.Running():
		return fmt.Sprintf("service %s is not healthy", s.ID)
	default:
		return ""
	}
}

func (s *session) readServices(ctx context.Context) ([]Service, error) {
	response, err := invoke(ctx, s, s.readTimeout(), s.conn.machine.ServiceList, &emptypb.Empty{})

	var services []Service

	for _, message := range response.GetMessages() {
		for _, info := range message.GetServices() {
			services = append(services, serviceOf(info))
		}
	}

	slices.SortFunc(services, func(a, b Service) int { return strings.Compare(a.ID, b.ID) })

	return services, err
}

// awaitsSandbox ends the error with which cri waits for sandboxd during a normal boot of Talos 1.14. Source: Talos,
// internal/app/machined/pkg/system/runner/process.
const awaitsSandbox = "sandbox namespace not available yet"

// serviceOf reads a service's events, which are oldest first. Source: Talos, internal/app/machined/pkg/system,
// ServiceRunner and runner/restart.
func serviceOf(info *machineapi.ServiceInfo) Service {
	s := Service{ID: info.GetId(), State: info.GetState()}
	if health := info.GetHealth(); health != nil && !health.GetUnknown() {
		s.Healthy = new(health.GetHealthy())
	}

	for _, event := range info.GetEvents().GetEvents() {
		state := event.GetState()

		switch message := event.GetMsg(); {
		case strings.HasSuffix(message, awaitsSandbox):
		case state == serviceFailed, strings.HasPrefix(message, "Error running "):
			s.exits++
			s.lastFailure = message
		case state == serviceStarting, state == serviceFinished, message == "Health check successful":
			s.exits = 0
			s.lastFailure = ""
		}

		s.lastEvent = event.GetMsg()
		s.ran = s.ran || state == serviceRunning
		s.firstEvent = cmp.Or(s.firstEvent, event.GetTs().AsTime())

		if state != serviceRunning {
			s.run = event.GetTs().AsTime().String()
			s.stopped = event.GetTs().AsTime()
		}
	}

	return s
}
