// SPDX-License-Identifier: Apache-2.0

package changes_test

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/clock"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/test/framework/bubble"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
)

const (
	oldPassphrase, newPassphrase = "old-Wm4kT8sQ2zX6vB0n", "new-Pd7gJ3cL9rY5hF1e"

	oldKey = "{slot: 0, static: {passphraseSecretRef: {name: disk, key: old}}}"
	newKey = "{slot: 1, static: {passphraseSecretRef: {name: disk, key: new}}}"
)

func encryption(c *bubble.Cluster, keys string) *bootstrapv1.TalosConfigPatch {
	const volume = "{kind: VolumeConfig, volumeConfig: {name: %s, encryption: {provider: luks2, keys: [%s]}}}"

	return c.NewPatch("encryption", "w", fmt.Sprintf(volume, "STATE", keys), fmt.Sprintf(volume, "EPHEMERAL", keys))
}

var encryptedWorker = bubble.Shape{Workers: 1, Talos: "v1.13.9", Prepare: func(c *bubble.Cluster) {
	passphrases := map[string][]byte{"old": []byte(oldPassphrase), "new": []byte(newPassphrase)}
	c.Create(&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "disk"}, Data: passphrases}, encryption(c, oldKey))
}}

// The worker's volumes are encrypted with one key, in slot 0. Changing that key would lock them, so it is rejected.
// Adding a new key in slot 1 and then removing the old one must work, and leave a node that still boots. No passphrase
// may appear in the plan, an event or an annotation.
func TestDiskKeyIsRotatedOnlyThroughASecondSlot(t *testing.T) {
	bubble.Tell(t, map[string]bubble.Story{"disk-key-is-rotated": encryptedWorker.Story(func(c *bubble.Cluster) {
		node := c.Node("w1")
		setOldPassphrase := func(value string) {
			bubble.Edit(c, "disk", &corev1.Secret{}, func(secret *corev1.Secret) { secret.Data["old"] = []byte(value) })
		}
		setKeys := func(keys string) {
			bubble.Edit(c, "encryption", &bootstrapv1.TalosConfigPatch{}, func(patch *bootstrapv1.TalosConfigPatch) { patch.Spec = encryption(c, keys).Spec })
			c.Converge()
		}

		c.EachTick(func() {
			c.Expect(fmt.Sprint(c.Plan(), c.Events(), c.Machine("w1").Annotations)).NotTo(MatchRegexp(oldPassphrase + "|" + newPassphrase))
		})
		c.Expect(node.KeySlots("STATE")).To(Equal([]int{0}))

		setOldPassphrase(newPassphrase)
		c.Reports(controlplanev1.ConfigNotApplicableReason, "keeps no key that opens the volume today", "add the new key in another slot")
		c.Expect(c.Order()).To(BeEmpty())
		setOldPassphrase(oldPassphrase)

		setKeys(oldKey + "," + newKey)
		c.Expect(node.Boots()).To(Equal(2))
		setKeys(newKey)
		c.Expect(node.Boots()).To(Equal(4), "STATE needs one more boot to enroll the new key")

		bubble.Must(node.Crash(c.Ctx))
		c.Converge()
		c.Expect(node.KeySlots("STATE")).To(Equal([]int{1}))
		c.Expect(node.KeySlots("EPHEMERAL")).To(Equal([]int{1}))
	})})
}

// The nodes get another Talos CA without Ichor, as from talosctl rotate-ca. The plan must report that and warn against
// deleting Machines. Once the user stores the new secrets bundle, Ichor must reach the nodes again without any
// operation.
func TestForeignCAIsDetectedAndCanBeImported(t *testing.T) {
	bubble.OneWorker.Run(t, func(c *bubble.Cluster) {
		foreign := bubble.Get(c, secrets.BundleName(bubble.ClusterName), &corev1.Secret{})
		for range 3 {
			foreign = nodeopstest.Must(secrets.AdvanceRotation(foreign, secrets.Requesting(secrets.TalosCA, "talosctl"), clock.RealClock{}))
		}

		bundle, _, err := secrets.FromSecret(foreign, clock.RealClock{})
		bubble.Must(err)

		from := bubble.Bundle().Certs.OS
		to := bundle.Certs.OS
		encode := base64.StdEncoding.EncodeToString
		replaceCA := strings.NewReplacer(encode(from.Crt), encode(to.Crt), encode(from.Key), encode(to.Key))

		for _, name := range []string{"w1", "cp1"} {
			c.ApplyByHand(name, []byte(replaceCA.Replace(string(c.Node(name).Config()))))
		}

		c.Reports(controlplanev1.TalosCAMismatchReason, "talosctl rotate-ca", "Do not delete any Machine")

		bubble.Edit(c, foreign.Name, &corev1.Secret{}, func(secret *corev1.Secret) { secret.Data[secrets.BundleKey] = foreign.Data[secrets.BundleKey] })
		nodeopstest.Must(c.Keeper().Keep(c.Ctx, bubble.Get(c, bubble.ClusterName, &clusterv1.Cluster{})))
		c.Converge()
		c.Expect(c.CallWithTalosconfig()).To(Succeed())
		c.Expect(c.Order()).To(BeEmpty())
	})
}
