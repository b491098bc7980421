// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// talosHealth follows Talos' readiness, but tolerates a NotReady Node while no other Node is ready. That indicates a
// missing or broken CNI, which the control plane does not need.
func talosHealth(node talos.Node, othersReady bool) metav1.Condition {
	// Everything else follows from a failing service.
	if cause := node.ServiceError(); cause != "" {
		return falseCondition(controlplanev1.MachineTalosHealthyCondition, controlplanev1.MachineNotHealthyReason, capitalize(cause))
	}

	var problems, notes []string

	idle := waitingServices(node)

	switch {
	case node.Stage == bootingStage && len(idle) > 0:
		problems = append(problems, fmt.Sprintf("the node is still booting and waiting for services: %s. Provide what they need or remove them; "+
			"Talos reboots the node after waiting 70 minutes", prose.Named(idle)))
	case node.Stage != "" && node.Stage != runningStage:
		problems = append(problems, "the node is "+node.Stage)
	default:
		notes = idle
	}

	services := unhealthyServices(node)

	if !node.Ready {
		some, note := unmetChecks(node, othersReady, len(services) > 0)
		problems = append(problems, some...)

		if note != "" {
			notes = append(notes, note)
		} else if len(problems) == 0 && len(services) == 0 {
			problems = append(problems, "the node is not ready")
		}
	}

	problems = append(problems, services...)

	if node.TimeSynced != nil && !*node.TimeSynced {
		problems = append(problems, "the time is not synchronized: check that the node can reach the time servers that "+prose.Talosctl(node.Host, "get", "timeservers")+" lists")
	}

	if len(problems) == 0 {
		return trueCondition(controlplanev1.MachineTalosHealthyCondition, controlplanev1.MachineHealthyReason, capitalize(prose.Named(notes)))
	}

	return falseCondition(controlplanev1.MachineTalosHealthyCondition, controlplanev1.MachineNotHealthyReason, capitalize(prose.Named(problems)))
}

// unhealthyServices lists the problems of running and required services.
func unhealthyServices(node talos.Node) []string {
	var out []string

	for _, service := range node.Services {
		if problem := service.Problem(); problem != "" && (service.Required() || service.Running()) {
			out = append(out, problem)
		}
	}

	return out
}

// waitingServices lists optional services that are not running.
func waitingServices(node talos.Node) []string {
	var out []string

	for _, service := range node.Services {
		if problem := service.Problem(); problem != "" && !service.Required() && !service.Running() {
			out = append(out, problem)
		}
	}

	return out
}

// unmetChecks returns Talos' unmet readiness checks other than services, and a note if no Node is ready.
func unmetChecks(node talos.Node, othersReady, servicesReported bool) (problems []string, note string) {
	for _, each := range node.Unmet {
		if each.Name == servicesCheck && servicesReported {
			continue
		}

		if each.Name == nodeReadyCheck && !othersReady {
			note = prose.WithCause("no Node of the control plane is ready. Install a network plugin if the cluster has none (network.cni of its TalosClusterConfig)", each.Reason)

			continue
		}

		problems = append(problems, prose.WithCause(each.Name, each.Reason))
	}

	return problems, note
}

// Names of Talos stages and readiness checks.
const (
	runningStage   = "running"
	bootingStage   = "booting"
	servicesCheck  = "services"
	nodeReadyCheck = "nodeReady"
)

// readyNodes counts the control plane's ready Nodes.
func (o *observation) readyNodes() int {
	ready := 0

	for i, m := range o.machines {
		if last, asked := o.plane.views[m.object.UID]; asked && o.nodes != nil && o.snapshot.Machines[i].Ours && nodeReady(last.node) {
			ready++
		}
	}

	return ready
}

// nodeReady is true when a node has booted and Talos finds its Kubernetes Node ready.
func nodeReady(node talos.Node) bool {
	return node.Err == nil && node.Stage == runningStage &&
		!slices.ContainsFunc(node.Unmet, func(unmet talos.Unmet) bool { return unmet.Name == nodeReadyCheck })
}

// hostnameMismatch describes a hostname that differs from hostname.source, or returns "". It is informational: a patch may set the
// name, and members and Nodes are matched by ID.
func hostnameMismatch(spec *bootstrapv1.TalosConfigSpec, machine string, node talos.Node) string {
	// What follows a dot in the name is the domain.
	wanted, _, _ := strings.Cut(machine, ".")
	if spec.Hostname.Source != bootstrapv1.HostnameSourceMachineName || node.Hostname == "" || strings.EqualFold(node.Hostname, wanted) {
		return ""
	}

	return fmt.Sprintf("The hostname is %s, but hostname.source in the TalosConfig expects the Machine name: check whether a patch or the "+
		"platform overrides it. This does not block any operation", node.Hostname)
}

// noteHostname adds a note to TalosHealthy.
func noteHostname(all []metav1.Condition, note string) {
	for i := range all {
		if all[i].Type == controlplanev1.MachineTalosHealthyCondition && note != "" {
			all[i].Message = strings.TrimPrefix(all[i].Message+". "+note, ". ")
		}
	}
}
