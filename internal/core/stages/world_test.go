// SPDX-License-Identifier: Apache-2.0

package stages_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	machineconfigv1alpha1 "github.com/maesh-dev/ichor/api/machineconfig/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/admission"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/stages"
)

const oldTalos, newTalos, newestTalos = "v1.14.1", "v1.14.7", "v1.14.9"

// world has the Clusters staging and prod, of which prod waits for an hour. Both have their own TalosClusterConfig, and
// the patch "shared".
type world struct {
	*WithT

	now           time.Time
	staging, prod *stages.Member
	watchedUntil  time.Time
	others        []stages.Member
	settings      map[string]*stages.Settings
	promoted      *stages.Promoted
	window        admission.Blocker
}

func member(namespace, name, after string) *stages.Member {
	m := &stages.Member{
		Cluster:      &clusterv1.Cluster{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name, Labels: map[string]string{"name": name}}},
		ControlPlane: &controlplanev1.TalosControlPlane{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Annotations: map[string]string{}}},
	}
	m.ControlPlane.Spec.Version = "v1.35.4"

	if after != "" {
		m.ControlPlane.Spec.NodeOperations.After = controlplanev1.EarlierStage{ClusterSelector: named(strings.Split(after, ",")...), HealthyMinutes: 60}
	}

	return m
}

func named(names ...string) *metav1.LabelSelector {
	return &metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{{Key: "name", Operator: metav1.LabelSelectorOpIn, Values: names}}}
}

// newWorld puts prod into the namespace "prod", and staging into the given one, which may be the same.
func newWorld(t *testing.T, namespace string) *world {
	t.Helper()

	w := &world{
		WithT: NewWithT(t), now: time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC), settings: map[string]*stages.Settings{"prod": {}, namespace: {}},
		staging: member(namespace, "staging", ""), prod: member("prod", "prod", "staging"),
	}
	w.prod.ControlPlane.Spec.NodeOperations.After.Namespaces = []string{namespace}
	w.staging.Cluster.Annotations = map[string]string{controlplanev1.FollowersAnnotation: "prod"}

	for _, m := range []*stages.Member{w.staging, w.prod} {
		config := bootstrapv1.TalosClusterConfig{ObjectMeta: metav1.ObjectMeta{Namespace: m.Cluster.Namespace, Name: m.Cluster.Name}}
		config.Spec.ClusterName = m.Cluster.Name
		config.Spec.Talos.Version = oldTalos
		w.of(m).ClusterConfigs = append(w.of(m).ClusterConfigs, config)
		w.setPatch(m, "shared", "1", everyCluster)
	}

	w.stagingIs(stages.Settled, 0)
	w.Expect(w.decide().Hold).To(BeZero())

	return w
}

func (w *world) of(m *stages.Member) *stages.Settings { return w.settings[m.Cluster.Namespace] }

func (w *world) config(m *stages.Member) *bootstrapv1.TalosClusterConfig {
	config, err := machineconfig.SelectClusterConfig(m.Cluster, w.of(m).ClusterConfigs)
	w.Expect(err).NotTo(HaveOccurred())

	return config
}

func (w *world) setTalos(version string, members ...*stages.Member) {
	for _, m := range members {
		w.config(m).Spec.Talos.Version = version
	}
}

var everyCluster = bootstrapv1.ClusterTargeting{ClusterSelector: &metav1.LabelSelector{}}

// setPatch creates or edits a patch in a member's namespace. The value "" deletes it.
func (w *world) setPatch(m *stages.Member, name, value string, targeting bootstrapv1.ClusterTargeting) {
	settings := w.of(m)
	settings.Patches = slices.DeleteFunc(settings.Patches, func(patch *machineconfig.Patch) bool { return patch.Object().Name == name })

	if value != "" {
		patch := &bootstrapv1.TalosConfigPatch{ObjectMeta: metav1.ObjectMeta{Namespace: m.Cluster.Namespace, Name: name}}
		patch.Spec.ClusterTargeting = targeting
		patch.Spec.Documents = []machineconfigv1alpha1.Document{
			{Kind: "SysctlConfig", SysctlConfig: &machineconfigv1alpha1.SysctlConfig{Params: map[string]string{"vm.swappiness": value}}},
		}
		settings.Patches = append(settings.Patches, machineconfig.ParsePatch(patch))
	}
}

// desired lets prod reference the patches whose names begin with "ref", and staging only "ref-both".
func (w *world) desired(m *stages.Member) stages.State {
	return stages.Desired(m.Cluster, m.ControlPlane, *w.of(m), func(patch string) bool {
		return patch == "ref-both" || (m == w.prod && strings.HasPrefix(patch, "ref"))
	})
}

// stagingIs records staging's health, and then lets time pass.
func (w *world) stagingIs(health stages.Health, lasts time.Duration) {
	given := w.desired(w.staging)
	status := &w.staging.ControlPlane.Status.NodeOperations
	status.Runs = stages.Track(status.Runs, given.Runs(w.config(w.staging), make([]clusterv1.Machine, 1)), health, w.now, w.watchedUntil)
	w.now = w.now.Add(lasts)
}

// decide stores prod's new record, through its annotation.
func (w *world) decide() stages.Decision {
	decision := stages.Decide(&stages.Input{
		Cluster: w.prod.Cluster, ControlPlane: w.prod.ControlPlane, Promoted: w.promoted, Desired: w.desired(w.prod), Window: w.window, Now: w.now,
		Stage:    stages.NewFleet(append([]stages.Member{*w.staging, *w.prod}, w.others...)).StageOf(w.prod.ControlPlane),
		Settings: func(namespace string) stages.Settings { return *w.settings[namespace] },
	})

	var err error

	w.prod.Cluster.Annotations = map[string]string{controlplanev1.PromotedAnnotation: decision.Promoted.Encode()}
	w.promoted, err = stages.Of(w.prod.Cluster)
	w.Expect(err).NotTo(HaveOccurred())

	return decision
}

func (w *world) holds(message string) {
	w.ExpectWithOffset(1, w.decide().Hold.Message).To(ContainSubstring(message))
}

// passes checks that nothing waits, and that prod gets all that is desired.
func (w *world) passes() {
	w.ExpectWithOffset(1, w.decide().Hold).To(BeZero())
	w.ExpectWithOffset(1, (&stages.Promoted{State: w.promoted.State}).Encode()).To(Equal((&stages.Promoted{State: w.desired(w.prod)}).Encode()))
}
