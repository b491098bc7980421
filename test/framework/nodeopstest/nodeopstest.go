// SPDX-License-Identifier: Apache-2.0

// Package nodeopstest has the fixtures that the tests of several packages in internal/core/nodeops share.
package nodeopstest

import (
	"fmt"
	"slices"
	"strings"
	"time"

	machinerysecrets "github.com/siderolabs/talos/pkg/machinery/config/generate/secrets"
	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/safety"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/nodeops/upgradepath"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// Now is the time at which the tests start.
var Now = time.Date(2026, 6, 1, 12, 0, 0, 0, time.UTC)

// Must returns the value, and panics if there is an error.
func Must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}

	return value
}

// Before and Target are the Talos images of Upgrade.
var (
	Before = nodeops.System{Version: "v1.13.9"}
	Target = nodeops.System{Version: "v1.14.1"}
)

// Upgrade is the work that upgrades Talos from Before to Target.
var Upgrade = nodeops.Work{
	Kind: nodeops.KindUpgrade, Goal: "goal", Key: "key", Signature: "upgrade", Impact: nodeops.ImpactReboot, Installer: "image", Target: Target,
}

// Health is the state of an etcd member or an API server.
type Health string

// The states of Health.
const (
	Up   Health = "up"
	Down Health = "down"
)

// Etcd returns the members of the Machines cp0, cp1 and so on.
func Etcd(states ...Health) etcd.Cluster {
	list := make([]etcd.Member, len(states))
	hosts := make([]etcd.Host, len(states))

	for i, state := range states {
		list[i] = etcd.Member{ID: etcd.MemberID(i + 1), Name: fmt.Sprint("cp", i)}
		hosts[i] = etcd.Host{Name: list[i].Name, Recorded: []etcd.MemberID{list[i].ID}}

		if state == Up {
			hosts[i].View = etcd.View{Answered: true, Data: etcd.DataPresent, Self: list[i].ID, Members: list, Leader: etcd.MemberID(slices.Index(states, Up) + 1)}
		}
	}

	return etcd.Assess(hosts)
}

// Facts returns those of a cluster without workers, storage or etcd members, in which each fact of safety.Rules was read at Now.
func Facts() safety.Facts {
	facts := safety.Facts{Readings: safety.Readings{}}
	SetLonghorn(&facts, longhorn.NotInstalled())

	for _, rule := range safety.Rules {
		facts.Readings[rule.Fact] = safety.Reading{State: safety.Read, Time: Now}
	}

	return facts
}

// SetLonghorn makes a state of Longhorn the only storage system of the facts.
func SetLonghorn(facts *safety.Facts, state *longhorn.State) {
	facts.Longhorn = state
	facts.Storage = storage.Systems{state}
}

// Versions parses the versions of a node.
func Versions(talos, kubernetes string) upgradepath.Versions {
	return upgradepath.Versions{Talos: Must(version.ParseTalos(talos)), Kubernetes: Must(version.ParseKubernetes(kubernetes))}
}

// Journey is the input of a path, with one control-plane node and one worker.
type Journey struct {
	Spec                 controlplanev1.TalosControlPlaneSpec
	ControlPlane, Worker upgradepath.Node
}

// NewJourney returns a Journey on which both nodes have the same versions.
func NewJourney(runs, wants upgradepath.Versions) *Journey {
	j := &Journey{
		ControlPlane: upgradepath.Node{Name: "cp", ControlPlane: true, Runs: runs, Wants: wants},
		Worker:       upgradepath.Node{Name: "w", Runs: runs, Wants: wants},
	}
	j.Spec.Version = wants.Kubernetes.String()
	j.Spec.Rollout.Strategy.Type = controlplanev1.InPlaceRollout
	j.Spec.NodeOperations.UpgradePath.Mode = controlplanev1.StepwiseUpgradePath

	return j
}

// Path computes the upgrade path.
func (j *Journey) Path() *upgradepath.Path {
	return new(upgradepath.New(&j.Spec, []upgradepath.Node{j.ControlPlane, j.Worker}))
}

// NewBundleSecret returns the Secret of a new secrets bundle.
func NewBundleSecret() *corev1.Secret {
	bundle := Must(secrets.New(machinerysecrets.NewFixedClock(Now), version.Newest(), secrets.WithECDSAServiceAccountKey()))

	return Must(secrets.BundleSecret(&clusterv1.Cluster{}, bundle, version.Contract{}))
}

// NextCAPhase returns a bundle Secret in the next phase of a CA rotation.
func NextCAPhase(secret *corev1.Secret, request string) *corev1.Secret {
	return Must(secrets.AdvanceRotation(secret, secrets.Requesting(secrets.TalosCA, request), machinerysecrets.NewFixedClock(Now)))
}

// OpenBundle decodes a bundle Secret.
func OpenBundle(secret *corev1.Secret) (*secrets.Bundle, secrets.Rotation) {
	return Must(secrets.Decode(secret.Data[secrets.BundleKey], machinerysecrets.NewFixedClock(Now))), Must(secrets.RotationOf(secret))
}

// Fleet has the control-plane Machines cp1 and cp2, the workers a1 and a2 in pool a, and b1 and b2 in pool b.
type Fleet struct{ schedule.Input }

// NewFleet returns a Fleet whose Machines are not assessed yet.
func NewFleet() *Fleet {
	f := &Fleet{}
	f.Now = Now
	f.Checks.Safety = schedule.AssumeSafe

	for _, name := range []string{"cp1", "cp2", "a1", "a2", "b1", "b2"} {
		f.Machines = append(f.Machines, nodeops.Machine{Name: name, NodeName: name, ControlPlane: name[0] == 'c', Settings: nodeops.Settings{Pool: name[:1]}})
	}

	return f
}

// Each changes the Machines whose names have a prefix.
func (f *Fleet) Each(prefix string, change func(*nodeops.Machine)) {
	for i := range f.Machines {
		if strings.HasPrefix(f.Machines[i].Name, prefix) {
			change(&f.Machines[i])
		}
	}
}

// Get returns a Machine, which must exist.
func (f *Fleet) Get(name string) *nodeops.Machine {
	return &f.Machines[slices.IndexFunc(f.Machines, func(m nodeops.Machine) bool { return m.Name == name })]
}
