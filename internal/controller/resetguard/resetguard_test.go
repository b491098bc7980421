// SPDX-License-Identifier: Apache-2.0

package resetguard

import (
	"errors"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/yaml"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/nodelookup"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/test/framework/consenttest"
	"github.com/maesh-dev/ichor/test/framework/storagetest"
)

func parse[T any](t *testing.T, text string) *T {
	t.Helper()

	parsed := new(T)
	NewWithT(t).Expect(yaml.Unmarshal([]byte(text), parsed)).To(Succeed())

	return parsed
}

// A host's storage is checked before its reset. The check is waived if every storage check is turned off, or for a
// control-plane Machine that an etcd restore or the control plane's deletion discards. Each case has the YAML of the
// Machine, the control plane and the governing TalosStorage, if any.
func TestStorageCheckBeforeAResetIsWaivedByPolicyOrForADiscardedControlPlaneMachine(t *testing.T) {
	const (
		member = "metadata: {labels: {" + clusterv1.MachineControlPlaneLabel + `: ""}}`
		off    = `spec: {nodeOperations: {storageSafety: "Off"}}`
	)

	restoring := "metadata: {annotations: {" + controlplanev1.EtcdRestoreAnnotation + `: "` + controlplane.RestoreHold("sum") + `"}}`

	for name, test := range map[string]struct {
		machine, controlPlane, storage string
		waived                         bool
	}{
		"defaults":      {},
		"strategy None": {storage: "spec: {delete: {strategy: None}}"},
		"and no other check": {
			storage: "spec: {delete: {strategy: None}}", controlPlane: "spec: {nodeOperations: {storageChecks: {ceph: Warn, localVolumes: Ignore}}}", waived: true,
		},
		"storage safety is off":        {controlPlane: off, waived: true},
		"but a TalosStorage governs":   {controlPlane: off, storage: "spec: {}"},
		"an etcd restore":              {machine: member, controlPlane: restoring, waived: true},
		"a worker during a restore":    {controlPlane: restoring},
		"the control plane is deleted": {machine: member, controlPlane: `metadata: {deletionTimestamp: "2026-01-01T00:00:00Z"}`, waived: true},
	} {
		t.Run(name, func(t *testing.T) {
			r := reset{machine: parse[clusterv1.Machine](t, test.machine), controlPlane: parse[controlplanev1.TalosControlPlane](t, test.controlPlane)}
			if test.storage != "" {
				r.governing = parse[bootstrapv1.TalosStorage](t, test.storage)
			}

			NewWithT(t).Expect(r.waived()).To(Equal(test.waived), name)
		})
	}
}

// If Longhorn's state cannot be read, a host's reset waits only if its Machine is protected and the cluster was ever
// initialized. A Machine is protected if it has had storage hooks, which leave the condition StorageEvacuated, or if a
// TalosStorage governs it.
func TestUnreadableStorageHoldsOnlyTheResetOfAProtectedMachine(t *testing.T) {
	const (
		protected   = "status: {conditions: [{type: " + controlplanev1.MachineStorageEvacuatedCondition + `, status: "True"}]}`
		initialized = "status: {initialization: {controlPlaneInitialized: true}}"
	)

	unreadable := longhorn.Unreadable(errors.New("timeout"))

	for name, test := range map[string]struct {
		state            *longhorn.State
		machine, cluster string
		holds            bool
	}{
		"protected":                      {state: unreadable, machine: protected, cluster: initialized, holds: true},
		"its hooks were removed by hand": {state: unreadable, machine: strings.Replace(protected, "True", "False", 1), cluster: initialized, holds: true},
		"without hooks":                  {state: unreadable, cluster: initialized, holds: false},
		"never initialized":              {state: unreadable, machine: protected, holds: false},
		"without Longhorn":               {state: longhorn.NotInstalled(), machine: protected, cluster: initialized, holds: false},
	} {
		t.Run(name, func(t *testing.T) {
			r := reset{controlPlane: &controlplanev1.TalosControlPlane{}, machine: parse[clusterv1.Machine](t, test.machine), cluster: parse[clusterv1.Cluster](t, test.cluster)}
			NewWithT(t).Expect(r.obstacle(test.state, &storagetest.Source{}) != "").To(Equal(test.holds), name)
		})
	}

	governed := reset{controlPlane: &controlplanev1.TalosControlPlane{}, machine: &clusterv1.Machine{}, cluster: parse[clusterv1.Cluster](t, initialized), governing: &bootstrapv1.TalosStorage{}}
	NewWithT(t).Expect(governed.obstacle(unreadable, &storagetest.Source{})).NotTo(BeEmpty())
}

// A reset would erase the local volume on node w1, so it must wait even if the Machine has no storage hooks. It
// proceeds if the user has turned that check down or off, or has accepted the loss of that volume.
func TestLocalVolumeHoldsTheResetOfAMachineWithoutHooks(t *testing.T) {
	volume, claim := storagetest.LocalVolume("db", "w1")
	source := &storagetest.Source{Objects: []storagetest.Object{storagetest.Node("w1"), volume, claim}}

	for name, test := range map[string]struct {
		settings, accepted string
		holds              bool
	}{
		"by default":            {holds: true},
		"the check only warns":  {settings: "storageChecks: {localVolumes: Warn}"},
		"the loss is accepted":  {accepted: "pv-db"},
		"storage safety is off": {settings: `storageSafety: "Off"`},
	} {
		t.Run(name, func(t *testing.T) {
			machine := parse[clusterv1.Machine](t, "metadata: {name: w1}")
			machine.Annotations = map[string]string{bootstrapv1.AcceptDataLossAnnotation: test.accepted}

			r := reset{
				machine: machine, identity: nodelookup.Of(machine, nil, nil), governing: parse[bootstrapv1.TalosStorage](t, "spec: {delete: {strategy: None}}"), // waives only Longhorn
				controlPlane: parse[controlplanev1.TalosControlPlane](t, "spec: {nodeOperations: {"+test.settings+"}}"),
			}

			holds := !r.waived() && strings.Contains(r.obstacle(longhorn.NotInstalled(), source), "claim default/db")
			NewWithT(t).Expect(holds).To(Equal(test.holds), name)

			if holds {
				machine.Annotations = consenttest.Accepting(r.obstacle(longhorn.NotInstalled(), source), "w1")
				NewWithT(t).Expect(r.obstacle(longhorn.NotInstalled(), source)).To(BeEmpty(), "with the offered consent")
			}
		})
	}
}
