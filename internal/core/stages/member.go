// SPDX-License-Identifier: Apache-2.0

package stages

import (
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/reasons"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// runs is empty until the member's nodes have been assessed.
func (m *Member) runs() []controlplanev1.Run {
	if m.ControlPlane == nil {
		return nil
	}

	return m.ControlPlane.Status.NodeOperations.Runs
}

// shares reports whether the member is to get the edit of an object too. settings are those of its namespace. There,
// a copy counts if it has the same name, and has or has had the same content.
func (m *Member) shares(n need, settings Settings) bool {
	hadSame := len(m.runs()) == 0 || slices.ContainsFunc(m.runs(), func(run controlplanev1.Run) bool {
		return run.Name == n.Name && run.Value == n.from && n.from != ""
	})

	if n.Value == "" {
		return hadSame
	}

	wanted := m.wants(n.Name, settings)

	return wanted != "" && (wanted == n.Value || wanted == n.from || hadSame)
}

// wants returns the digest that the member's users have specified for an object, or "" if it does not apply there.
func (m *Member) wants(name string, settings Settings) string {
	patchName, isPatch := strings.CutPrefix(name, patchPrefix)
	if !isPatch {
		if config := settings.configOf(m.Cluster); config != nil && configPrefix+config.Name == name && config.Spec.ClusterName == "" {
			return imagesOf(config).digest()
		}

		return ""
	}

	referenced := func(string) bool {
		return len(m.runs()) == 0 || slices.ContainsFunc(m.runs(), func(run controlplanev1.Run) bool {
			return run.Name == name && run.Value != "" && run.Ended.IsZero()
		})
	}

	if patch := settings.patch(patchName); patch != nil && sharesPatch(m.Cluster, patch, referenced) {
		return patch.Digest()
	}

	return ""
}

// waitFor returns why the member has not run something for a time. The message lacks its subject.
func (m *Member) waitFor(n need, healthy time.Duration, now time.Time) wait {
	if m.ControlPlane == nil {
		return waiting(rankTrouble, "has no TalosControlPlane")
	}

	var run controlplanev1.Run
	if i := slices.IndexFunc(m.runs(), func(run controlplanev1.Run) bool { return run.Name == n.Name && run.Value == n.Value }); i >= 0 {
		run = m.runs()[i]
	}

	reason := m.ControlPlane.Status.NodeOperations.Reason
	until := run.HealthySince.Add(healthy).UTC()
	running := !run.HealthySince.IsZero() && run.Ended.IsZero()

	switch {
	case !run.HealthySince.IsZero() && !until.After(run.Ended.Time) && m.hasLeftBehind(n.Run):
		return wait{}
	case m.paused():
		return waiting(rankTrouble, "is paused, so its health is unknown")
	case !running && reasons.Of(reason).Class == reasons.NeedsUser:
		return waiting(rankTrouble, "has not run %s with all nodes healthy, and reports %s", n, reason)
	case !running:
		return waiting(rankOpenEnded, "has not run %s with all nodes healthy yet", n)
	case now.Before(until):
		w := waiting(rankTimed, "must stay healthy with %s until %s", n, until.Format(time.RFC3339))
		w.until = until

		return w
	case m.Unchecked:
		return waiting(rankOpenEnded, "has not been checked since the manager's start")
	default:
		return wait{}
	}
}

func (m *Member) paused() bool {
	return ptr.Deref(m.Cluster.Spec.Paused, false) || metav1.HasAnnotation(m.ControlPlane.ObjectMeta, clusterv1.PausedAnnotation)
}

// hasLeftBehind reports whether the member has gone on to a newer version. Any other end of a run may be a way back.
func (m *Member) hasLeftBehind(past Run) bool {
	return slices.ContainsFunc(m.runs(), func(run controlplanev1.Run) bool {
		return run.Name == past.Name && run.Ended.IsZero() && isNewer(past.Name, run.Value, past.Value)
	})
}

func isNewer(name, a, b string) bool {
	switch name {
	case talosName:
		one, _ := version.ParseTalos(a)
		other, _ := version.ParseTalos(b)

		return one.Compare(other) > 0
	case kubernetesName:
		one, _ := version.ParseKubernetes(a)
		other, _ := version.ParseKubernetes(b)

		return one.Compare(other) > 0
	default:
		return false
	}
}
