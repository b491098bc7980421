// SPDX-License-Identifier: Apache-2.0

package nodeops

import (
	"time"

	"github.com/maesh-dev/ichor/internal/text/prose"
)

// Workload is a Deployment, StatefulSet or ReplicaSet with a pod on a node that is about to be drained.
type Workload struct {
	Kind      string `json:"kind"`
	Namespace string `json:"namespace"`
	Name      string `json:"name"`

	// Available is the number of its available replicas before the drain.
	Available int32 `json:"available"`
}

func (w Workload) String() string { return w.Kind + " " + w.Namespace + "/" + w.Name }

func namesOf(workloads []Workload) string {
	names := make([]string, len(workloads))
	for i, workload := range workloads {
		names[i] = workload.String()
	}

	return prose.Names(names)
}

var (
	workloadsDeadline = Deadline{"`drain.workloadsTimeoutSeconds`", func(o *Operation) time.Duration { return o.Settings.WorkloadsTimeout }}

	// An application can fail for its own reasons, and its PodDisruptionBudget still protects it from the next drain.
	workloadsReported = Consequence{"The operation ends, and the plan names the workloads", func(o *Operation, _ string) State {
		return o.State.withWarning("workloads did not become available again after the drain", namesOf(o.State.Record.Workloads)).end()
	}}
)

// awaitWorkloads ends the operation, by way of StepWorkloads if its drain has moved any.
func (s State) awaitWorkloads(now time.Time) State {
	s.Record.Canary = CanaryRecord{}

	if len(s.Record.Workloads) == 0 {
		return s.end()
	}

	return s.At(StepWorkloads, now)
}

func (o *Operation) workloads() Decision {
	s := o.State
	if len(o.Workloads) == 0 || o.awaitedElsewhere() || o.Settings.WorkloadsTimeout == 0 {
		return store(s.end())
	}

	s.Record.Workloads = o.Workloads

	return store(s.waiting("waiting up to %s for workloads to become available again: %s", o.Settings.WorkloadsTimeout, namesOf(o.Workloads)))
}
