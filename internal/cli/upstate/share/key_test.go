// SPDX-License-Identifier: Apache-2.0

package share

import (
	"bytes"
	"errors"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/clock"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/upstate/local"
	"github.com/maesh-dev/ichor/internal/cli/upstate/share/statekey"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
)

// withReplacedKey returns a session whose state and secrets file have different keys for one CA.
func withReplacedKey(t *testing.T, ca statekey.CA) *Session {
	t.Helper()

	s := &Session{
		State: &local.State{Dir: t.TempDir()}, Cluster: &clusterv1.Cluster{ObjectMeta: metav1.ObjectMeta{Name: "lab"}},
		key: statekey.New(ca), Given: statekey.New(ca),
	}
	NewWithT(t).Expect(writeKey(s.State, s.key, s.Cluster)).To(Succeed())

	return s
}

// The cluster accepts only the next Kubernetes CA as an earlier release derived it, from the old state key. A computer
// whose secrets predate both the new key and that rotation must still derive the CA and connect.
func TestComputerThatMissedANewKeyAndARotationByAnEarlierReleaseReachesTheCluster(t *testing.T) {
	g := NewWithT(t)
	s := withReplacedKey(t, nodeopstest.Must(statekey.NewCA(time.Now())))
	rotated := nodeopstest.Must(secrets.NextKubernetesCA(s.Given.CA.Crt, s.Given.Secret("", "lab").Data[statekey.DataKey], time.Now()))

	s.Connect = func(_ *clusterv1.Cluster, ca statekey.CA) (client.Client, error) {
		if !bytes.Equal(ca.Key, rotated.KeyPEM) {
			return nil, errors.New("unauthorized")
		}

		return fake.NewFakeClient(), nil
	}

	g.Expect(s.Find(t.Context())).To(Succeed())
	g.Expect(s.found).NotTo(BeNil())
	g.Expect(s.Given.After(rotated.KeyPEM, time.Now())).To(BeIdenticalTo(s.Given), "its colleagues keep their files")
}

// A Kubernetes CA rotation must revoke a leaked secrets file. From its first step, the copies of up's state are sealed
// with a new key, which is written to a new secrets file. Neither the old file nor the old state key may open them, and
// the new CA must not be derivable from the old file.
func TestOldSecretsFileOpensNothingThatARotationCreates(t *testing.T) {
	g := NewWithT(t)
	stored := nodeopstest.NewBundleSecret()
	stored.Name = secrets.BundleName("lab")
	old, _ := nodeopstest.OpenBundle(stored)
	first := withReplacedKey(t, *old.Certs.K8s)
	oldFile := first.Given
	oldState := first.key

	var copies [][]byte

	for stored.Annotations[controlplanev1.RotatedKubernetesCAAnnotation] == "" {
		stored = nodeopstest.Must(secrets.AdvanceRotation(stored, secrets.Requesting(secrets.KubernetesCA, "1"), clock.RealClock{}))

		// Each step has its own run, which is still given the old file.
		run := &Session{State: first.State, Cluster: first.Cluster, Given: oldFile, key: nodeopstest.Must(readKey(first.State))}
		g.Expect(run.chooseKey(t.Context(), fake.NewFakeClient(stored))).To(Succeed())
		g.Expect(run.notes).To(ContainElement(ContainSubstring(first.State.Path(local.SecretsFile))))

		copies = append(copies, run.key.Seal([]byte("state")))
	}

	newFile := nodeopstest.Must(readKey(first.State))

	for _, sealed := range copies {
		for key, want := range map[*statekey.Key]bool{oldFile: false, oldState: false, newFile: true} {
			_, opens := key.Open(sealed)
			g.Expect(opens).To(Equal(want))
		}
	}

	for ca := range oldFile.Generations(time.Now()) {
		g.Expect(ca.Key).NotTo(Equal(newFile.CA.Key))
	}

	// A run that is given a file with the rotated CA uses that file's key, without a note.
	rotated, _ := nodeopstest.OpenBundle(stored)
	s := withReplacedKey(t, *rotated.Certs.K8s)

	g.Expect(s.chooseKey(t.Context(), fake.NewFakeClient(stored))).To(Succeed())
	g.Expect(s.key.SealsLike(s.Given)).To(BeTrue())
	g.Expect(s.notes).To(BeEmpty())
}
