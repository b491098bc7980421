// SPDX-License-Identifier: Apache-2.0

package checks_test

import (
	"errors"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/checks"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/test/framework/storagetest"
)

func controlPlaneWith(g Gomega, nodeOperations string) *controlplanev1.TalosControlPlane {
	tcp := &controlplanev1.TalosControlPlane{}
	g.Expect(yaml.UnmarshalStrict([]byte("{"+nodeOperations+"}"), &tcp.Spec.NodeOperations)).To(Succeed())

	return tcp
}

// All storage checks are enforced by default, and each is relaxed only by its own explicit setting, or by storageSafety
// Off. Each case maps the settings to the checks that remain enforced.
func TestOnlyAWrittenValueRelaxesACheck(t *testing.T) {
	for settings, want := range map[string][]string{
		"": {"localVolumes", "ceph", "pooledReboots"},
		"storageChecks: {disposableStorageClasses: [a]}": {"localVolumes", "ceph", "pooledReboots"},
		"storageChecks: {ceph: Warn}":                    {"localVolumes", "pooledReboots"},
		"storageChecks: {localVolumes: Ignore}":          {"ceph", "pooledReboots"},
		"storageChecks: {pooledReboots: Allow}":          {"localVolumes", "ceph"},
		`storageSafety: "Off"`:                           nil,
	} {
		t.Run(settings, func(t *testing.T) {
			g := NewWithT(t)

			var enforced []string
			for _, check := range checks.Enforced(controlPlaneWith(g, settings)).Configurable() {
				enforced = append(enforced, check.Field)
			}

			g.Expect(enforced).To(Equal(want))
		})
	}
}

// Ichor cannot tell when Mayastor or LINSTOR has rebuilt its replicas, so their volumes block reboots. The user must
// add a gate or hook that waits for the rebuild, or accept the risk. A repair is never blocked.
func TestPooledVolumesHoldRebootsUntilSomethingWaitsForThem(t *testing.T) {
	const mayastor, linstor = "io.openebs.csi-mayastor", "linstor.csi.linbit.com"

	for name, test := range map[string]struct {
		driver, settings        string
		onlyNode, allowDowntime bool
		readErr                 error
		want                    storage.Result
	}{
		"Mayastor":                    {driver: mayastor, want: storage.ResultBlocked},
		"LINSTOR":                     {driver: linstor, want: storage.ResultBlocked},
		"downtime, with other nodes":  {driver: linstor, allowDowntime: true, want: storage.ResultBlocked},
		"the volumes cannot be read":  {driver: linstor, settings: "storageChecks: {ceph: Ignore}", readErr: errors.New("forbidden"), want: storage.ResultUnknown},
		"a driver that does not pool": {driver: "topolvm.io", want: storage.ResultOK},
		"a gate":                      {driver: mayastor, settings: "gates: [{name: rebuilt}]", want: storage.ResultOK},
		"a hook":                      {driver: linstor, settings: "hooks: {afterReboot: {namespace: a, name: b}}", want: storage.ResultOK},
		"the risk is accepted":        {driver: mayastor, settings: "storageChecks: {pooledReboots: Allow}", want: storage.ResultOK},
		"disposable volumes":          {driver: mayastor, settings: "storageChecks: {disposableStorageClasses: [local-path]}", want: storage.ResultOK},
		"downtime of the only node":   {driver: linstor, onlyNode: true, allowDowntime: true, want: storage.ResultOK},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)

			volume, claim := storagetest.LocalVolume("db", "a")
			volume.Spec.PersistentVolumeSource = corev1.PersistentVolumeSource{CSI: &corev1.CSIPersistentVolumeSource{Driver: test.driver}}

			source := &storagetest.Source{Objects: []storagetest.Object{volume, claim, storagetest.Node("a")}, Err: test.readErr}
			if !test.onlyNode {
				source.Objects = append(source.Objects, storagetest.Node("b"))
			}

			systems := checks.Enforced(controlPlaneWith(g, test.settings)).Open(checks.Inputs{Longhorn: longhorn.NotInstalled(), Source: source})
			verdict := systems.Reboot(storage.Request{Node: "a", AllowDowntime: test.allowDowntime})

			g.Expect(verdict.Result).To(Equal(test.want))
			g.Expect(verdict.NeedsUser()).To(Equal(test.want == storage.ResultBlocked))
			g.Expect(systems.Repair(storage.Request{Node: "a"}).OK()).To(BeTrue())
		})
	}
}

// No field of the TalosControlPlane takes Longhorn off the list, and a caller that forgets to read it gets no permission.
func TestLonghornThatWasNotReadPermitsNothing(t *testing.T) {
	for _, settings := range []string{"", "storageChecks: {ceph: Ignore, localVolumes: Ignore, pooledReboots: Allow}", `storageSafety: "Off"`} {
		t.Run(settings, func(t *testing.T) {
			g := NewWithT(t)
			enforced := checks.Enforced(controlPlaneWith(g, settings))
			request := storage.Request{Node: "a", Policy: storage.PolicyOf(nil)}
			inputs := checks.Inputs{Source: &storagetest.Source{}}

			g.Expect(enforced.Open(inputs).Reboot(request).Result).To(Equal(storage.ResultUnknown))
			g.Expect(enforced.Cluster(inputs).Guards(request.Policy).Erase(request).Result).To(Equal(storage.ResultUnknown))

			inputs.Longhorn = longhorn.NotInstalled()
			g.Expect(enforced.Open(inputs).Reboot(request).OK()).To(BeTrue())
			g.Expect(enforced.Cluster(inputs).Guards(request.Policy).Erase(request).OK()).To(BeTrue())
		})
	}
}
