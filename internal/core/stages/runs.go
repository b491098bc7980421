// SPDX-License-Identifier: Apache-2.0

package stages

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/siderolabs/gen/xslices"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
)

const (
	// maxRuns is the limit of the schema. maxPast limits the ended runs of versions, and those of objects.
	maxRuns = 1024
	maxPast = 32
)

// Health is how a cluster fares with what it has been given.
type Health int

const (
	// Troubled means that an operation has failed, or that a node is unhealthy although no operation explains that.
	Troubled Health = iota

	// Changing means that a node lacks something.
	Changing

	// SettledButForKubernetes means that Cluster API has yet to give some Machines the Kubernetes version.
	SettledButForKubernetes

	// Settled means that all nodes have been found up to date and healthy.
	Settled
)

// Run names a version or an object, with its value.
type Run struct{ Name, Value string }

// Runs lists the State as later stages look it up. config, which may be nil, must have the images of the State.
func (s *State) Runs(config *bootstrapv1.TalosClusterConfig, machines []clusterv1.Machine) sets.Set[Run] {
	runs := sets.New(Run{kubernetesName, s.Kubernetes})

	for i := range machines {
		// The version of a pool counts only if the pool has a Machine.
		if talos, _ := machineconfig.TalosFor(config, machines[i].Labels); talos.Version != "" {
			runs.Insert(Run{talosName, talos.Version})
		}

		if len(s.Talos.Pools) == 0 {
			break
		}
	}

	if config != nil && config.Spec.ClusterName == "" {
		runs.Insert(Run{configPrefix + config.Name, s.Talos.digest()})
	}

	for name, digest := range s.Patches {
		runs.Insert(Run{patchPrefix + name, digest})
	}

	return runs
}

// Track returns status.nodeOperations.runs for a cluster that has been given wanted. A run's time starts when the
// cluster is Settled, continues while other things are Changing, and starts again after the cluster was Troubled.
//
// While a change is watched, the start is set ahead to the end of that, so that an idle cluster needs no further write.
func Track(stored []controlplanev1.Run, wanted sets.Set[Run], health Health, now, watchedUntil time.Time) []controlplanev1.Run {
	at := metav1.NewTime(now.Truncate(time.Second))
	start := metav1.NewTime(slices.MaxFunc([]time.Time{now, watchedUntil}, time.Time.Compare).Truncate(time.Second))
	wanted = withDeletions(wanted, stored)
	runs := make([]controlplanev1.Run, 0, len(wanted))

	for _, run := range stored {
		key := Run{run.Name, run.Value}

		switch {
		case wanted.Has(key) && run.Ended.IsZero():
			wanted.Delete(key)
		case wanted.Has(key), run.Value == "": // It starts again, or its object is back.
			continue
		case run.Ended.IsZero():
			run.Ended = at
		}

		runs = append(runs, run)
	}

	for key := range wanted {
		runs = append(runs, controlplanev1.Run{Name: key.Name, Value: key.Value})
	}

	if health == Troubled {
		runs = Interrupt(runs)
	}

	for i := range runs {
		run := &runs[i]
		settled := health == Settled || (health == SettledButForKubernetes && run.Name != kubernetesName)

		if settled && run.Ended.IsZero() && run.HealthySince.IsZero() {
			run.HealthySince = start
		}
	}

	return trimmed(runs)
}

// Interrupt returns the runs of a cluster that is not known to be healthy.
func Interrupt(runs []controlplanev1.Run) []controlplanev1.Run {
	return xslices.Map(runs, func(run controlplanev1.Run) controlplanev1.Run {
		if run.Ended.IsZero() {
			run.HealthySince = metav1.Time{}
		}

		return run
	})
}

// withDeletions returns a copy of wanted that has a Run without a value for each patch that the cluster no longer has.
func withDeletions(wanted sets.Set[Run], stored []controlplanev1.Run) sets.Set[Run] {
	names := sets.New[string]()
	for run := range wanted {
		names.Insert(run.Name)
	}

	all := wanted.Clone()

	for _, run := range stored {
		if strings.HasPrefix(run.Name, patchPrefix) && !names.Has(run.Name) {
			all.Insert(Run{Name: run.Name})
		}
	}

	return all
}

// trimmed sorts the runs: the current ones by name, and then the latest of those that have ended. The deletion of a
// patch is forgotten together with its last run.
func trimmed(runs []controlplanev1.Run) []controlplanev1.Run {
	ended := xslices.Filter(runs, func(run controlplanev1.Run) bool { return !run.Ended.IsZero() })
	slices.SortFunc(ended, func(a, b controlplanev1.Run) int { return cmp.Or(b.Ended.Compare(a.Ended.Time), byName(a, b)) })

	// Frequent edits of patches must not displace the versions, which a later stage may want long afterwards.
	versions := xslices.Filter(ended, func(run controlplanev1.Run) bool { return isVersion(run.Name) })
	objects := xslices.Filter(ended, func(run controlplanev1.Run) bool { return !isVersion(run.Name) })
	ended = slices.Concat(versions[:min(len(versions), maxPast)], objects[:min(len(objects), maxPast)])

	current := xslices.Filter(runs, func(run controlplanev1.Run) bool {
		remembered := run.Value != "" || slices.ContainsFunc(ended, func(past controlplanev1.Run) bool { return past.Name == run.Name })

		return run.Ended.IsZero() && remembered
	})
	slices.SortFunc(current, byName)

	return slices.Concat(current[:min(len(current), maxRuns-len(ended))], ended)
}

func byName(a, b controlplanev1.Run) int {
	return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Value, b.Value))
}

func isVersion(name string) bool { return name == talosName || name == kubernetesName }
