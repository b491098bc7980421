// SPDX-License-Identifier: Apache-2.0

package health

import (
	"cmp"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"
)

// Names of the checks that decisions refer to. Check names are stored in annotations: never rename one.
const (
	CheckTalos     = "Talos"
	CheckTime      = "time"
	CheckEtcd      = "etcd"
	CheckKubelet   = "kubelet"
	CheckAPIServer = "kube-apiserver"
	CheckReadyz    = "readyz"
	CheckWorkloads = "workloads"
	CheckVolumes   = "volumes"
)

// Severity ranks the problems of a node. The most severe one is the most likely cause of the others.
type Severity int

const (
	// Unreadable means that the check could not be made.
	Unreadable Severity = iota - 2

	// Outdated means that a component still runs its previous config or image.
	Outdated

	// Failing is any problem that may pass by itself.
	Failing

	// Restarting means that a component keeps exiting, possibly because another one is not up yet.
	Restarting

	// Crashing means that a component keeps exiting, and that waiting will not help.
	Crashing
)

// Check is the result of one health check of a node.
type Check struct {
	Name string

	// Problem is empty if the check passes. It holds no secrets.
	Problem  string
	Severity Severity

	// Starting is true if the problem may only be a late report about a component that runs. The kubelet probes a new
	// container after 10 seconds, and Talos copies the result every 15.
	Starting bool

	// GivenUp is true for a failed service that Talos does not start again in this boot.
	GivenUp bool

	// PodRejected is true for a static pod that the kubelet admits again only when it starts.
	PodRejected bool

	// Unregistered is true for a missing Node, which the kubelet also registers only when it starts.
	Unregistered bool

	// Skipped is why a check that applies could not run. Such a check has no Problem.
	Skipped string

	// Probe is true for the checks of Work.Probes, and for any other that needs no more time than they get.
	Probe bool

	// Run identifies the process that was checked, if there is one. It changes with every restart.
	Run string

	// Heartbeat changes whenever the kubelet renews its lease. A Node stays ready for up to 50 seconds without that.
	Heartbeat string
}

// Checks is the result of all checks of a node, with causes before their symptoms.
type Checks []Check

func (h Checks) collect(field func(Check) string) []string {
	var values []string

	for _, check := range h {
		if value := field(check); value != "" {
			values = append(values, value)
		}
	}

	return values
}

func (h Checks) problems() Checks {
	return slices.DeleteFunc(slices.Clone(h), func(check Check) bool { return check.Problem == "" })
}

// Failing returns the names of the checks that do not pass.
func (h Checks) Failing() []string {
	return xslices.Map(h.problems(), func(check Check) string { return check.Name })
}

// OnlyStarting reports whether some checks fail, and all of those are Starting.
func (h Checks) OnlyStarting() bool {
	problems := h.problems()

	return len(problems) > 0 && !slices.ContainsFunc(problems, func(check Check) bool { return !check.Starting })
}

// Skipped lists the checks that could not run, each with the reason.
func (h Checks) Skipped() string {
	var skipped []string

	for _, check := range h {
		if check.Skipped != "" {
			skipped = append(skipped, check.Name+": "+check.Skipped)
		}
	}

	return strings.Join(skipped, "; ")
}

// Passes reports whether the named check exists and has no problem.
func (h Checks) Passes(name string) bool {
	return slices.ContainsFunc(h, func(check Check) bool { return check.Name == name && check.Problem == "" })
}

// IsOutdated reports whether a component's pod still has its previous config.
func (h Checks) IsOutdated(component string) bool {
	return slices.ContainsFunc(h, func(check Check) bool { return check.Name == mirrorCheckName(component) && check.Severity == Outdated })
}

// Except leaves out the named checks, which failed before a change and so do not count against it.
func (h Checks) Except(names []string) Checks {
	return slices.DeleteFunc(slices.Clone(h), func(check Check) bool {
		// A working kubelet is about to restart a component that has its old config, and the caller must wait for that.
		aboutToRestart := check.Severity == Outdated && h.Passes(CheckKubelet)

		return slices.Contains(names, check.Name) && !aboutToRestart
	})
}

// Worst returns the most severe problem, or the zero Check.
func (h Checks) Worst() Check {
	problems := h.problems()
	if len(problems) == 0 {
		return Check{}
	}

	return slices.MaxFunc(problems, func(a, b Check) int { return cmp.Compare(a.Severity, b.Severity) })
}

// Heartbeat returns the kubelet's heartbeat, or the empty string.
func (h Checks) Heartbeat() string {
	return cmp.Or(h.collect(func(check Check) string { return check.Heartbeat })...)
}

// Runs returns an ID for each checked process. A different result in the next poll shows a restart.
func (h Checks) Runs() []string { return h.collect(func(check Check) string { return check.Run }) }
