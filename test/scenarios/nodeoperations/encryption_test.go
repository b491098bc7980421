// SPDX-License-Identifier: Apache-2.0

package nodeoperations_test

import (
	"fmt"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// Replacing the only key of an encrypted volume would lock it, so that change is rejected. Adding the new key in
// another slot and then removing the old one must work, and leave a node that still boots. After each step, the
// scenario searches all objects, events and logs for the passphrases.
func TestDiskKeyIsRotatedOnlyThroughASecondSlot(t *testing.T) {
	const (
		oldPassphrase, newPassphrase = "old-Wm4kT8sQ2zX6vB0n", "new-Pd7gJ3cL9rY5hF1e"

		oldKey = "{slot: 0, static: {passphraseSecretRef: {name: disk, key: old}}}"
		newKey = "{slot: 1, static: {passphraseSecretRef: {name: disk, key: new}}}"
	)

	c := parallel(t, shape{})
	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "disk"}, StringData: map[string]string{"old": oldPassphrase, "new": newPassphrase}}

	encrypt := func(patch *bootstrapv1.TalosConfigPatch, keys string) {
		documents := fmt.Sprintf(`[{kind: VolumeConfig, volumeConfig: {name: STATE, encryption: {provider: luks2, keys: [%[1]s]}}},
{kind: VolumeConfig, volumeConfig: {name: EPHEMERAL, encryption: {provider: luks2, keys: [%[1]s]}}}]`, keys)
		patch.Spec.Documents = nil
		c.Expect(yaml.UnmarshalStrict([]byte(documents), &patch.Spec.Documents)).To(Succeed())
	}
	setKeys := func(keys string) {
		patch := &bootstrapv1.TalosConfigPatch{}
		c.Patch(patch, "encryption", func() { encrypt(patch, keys) })
	}

	c.Step("add an encrypted worker", func() {
		c.Create(builder.These{secret},
			builder.Patch(scenario.Cluster, "encryption").Role(bootstrapv1.MachineRoleWorker).With(func(patch *bootstrapv1.TalosConfigPatch) { encrypt(patch, oldKey) }))
		c.Create(worker("w1").On(builder.Sim{Fidelity: infrav1.FidelityInMemory, MachineSpec: infrav1.SimMachineSpec{Image: "ghcr.io/siderolabs/installer:" + talos113}}))
		c = await(t, c.Scenario, shape{controlPlanes: 1, workers: 1})
		c.Expect(c.Node("w1").KeySlots("STATE")).To(Equal([]int{0}))
	})
	c.Step("replace the only key", func() {
		c.Patch(secret, "disk", func() { secret.Data["old"] = []byte(newPassphrase) })
		c.reports(controlplanev1.ConfigNotApplicableReason, "keeps no key that opens the volume today", "add the new key in another slot")
		c.Expect(c.changes()).To(BeEmpty())
		c.Patch(secret, "disk", func() { secret.Data["old"] = []byte(oldPassphrase) })
	})
	c.Step("add a key in another slot", func() {
		setKeys(oldKey + "," + newKey)
		c.configured(ContainSubstring(newPassphrase), "w1")
		c.Expect(c.changes()).To(Equal(each(c.workers, "STAGED", "Reboot")))
	})
	c.Step("remove the old key", func() {
		setKeys(newKey)
		c.configured(Not(ContainSubstring(oldPassphrase)), "w1")
		c.Expect(c.changes()).To(Equal(each(c.workers, "STAGED", "Reboot", "STAGED", "Reboot")), "STATE needs one more boot to enroll the new key")
	})
	c.Step("reboot again", func() {
		c.Expect(c.Node("w1").Crash(c.Ctx)).To(Succeed())
		c.upToDate()
		c.Expect(c.Node("w1").KeySlots("STATE")).To(Equal([]int{1}))
		c.Expect(c.Node("w1").KeySlots("EPHEMERAL")).To(Equal([]int{1}))
	})
}
