// SPDX-License-Identifier: Apache-2.0

package local

import (
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/protobuf"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

// An Archive is a copy of up's state: its record, and its objects by etcd key, in protobuf or JSON. It must survive
// encoding, and be rejected if it is truncated or from a newer minor release.
func TestReaderServesWhatAnArchiveHolds(t *testing.T) {
	g := NewWithT(t)
	state := &State{version: "v0.2.0"}

	secret, err := runtime.Encode(protobuf.NewSerializer(clientgoscheme.Scheme, clientgoscheme.Scheme), &corev1.Secret{
		TypeMeta:   metav1.TypeMeta{APIVersion: "v1", Kind: "Secret"},
		ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "a", Labels: map[string]string{"cluster": "lab"}},
	})
	g.Expect(err).NotTo(HaveOccurred())

	archive := &Archive{Record: Record{Format: Format, Version: "v0.2.1", Created: true}, Objects: Objects{
		"/registry/secrets/ns/a":                                      secret,
		"/registry/secrets/ns/b":                                      []byte(`{"apiVersion":"v1","kind":"Secret","metadata":{"name":"b"}}`),
		"/registry/secrets/ns-2/c":                                    []byte(`{"apiVersion":"v1","kind":"Secret","metadata":{"name":"c"}}`),
		"/registry/bootstrap.ichor.maesh.dev/talosconfigpatches/ns/d": []byte(`{"apiVersion":"bootstrap.ichor.maesh.dev/v1alpha1","kind":"TalosConfigPatch"}`),
	}}

	encoded, err := archive.Encode()
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(state.Decode(encoded)).To(Equal(archive))
	g.Expect(state.Decode(encoded[:len(encoded)/2])).Error().To(HaveOccurred())
	g.Expect((&State{version: "v0.1.0"}).Decode(encoded)).Error().To(MatchError(ContainSubstring("install v0.2.1 or later")))

	// A Reader serves those objects without an API server, by kind, namespace and label.
	reader := Reader{Objects: archive.Objects, Scheme: clientgoscheme.Scheme}
	secrets := &corev1.SecretList{}

	g.Expect(reader.List(t.Context(), secrets, client.InNamespace("ns"))).To(Succeed())
	g.Expect(secrets.Items).To(HaveExactElements(HaveField("Name", "a"), HaveField("Name", "b")))
	g.Expect(reader.List(t.Context(), secrets, client.MatchingLabels{"cluster": "lab"})).To(Succeed())
	g.Expect(secrets.Items).To(HaveExactElements(HaveField("Name", "a")))

	patch := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "bootstrap.ichor.maesh.dev/v1alpha1", "kind": "TalosConfigPatch"}}
	g.Expect(reader.Get(t.Context(), client.ObjectKey{Namespace: "ns", Name: "d"}, patch)).To(Succeed())
	g.Expect(patch.GetResourceVersion()).NotTo(BeEmpty())
	g.Expect(reader.Get(t.Context(), client.ObjectKey{Namespace: "ns", Name: "a"}, patch)).To(MatchError(apierrors.IsNotFound, "IsNotFound"))
}

// Another computer must find a request or a consent that no manager has delivered yet, and the history.
func TestExportKeepsRequestsConsentsAndTheHistory(t *testing.T) {
	for kind, resource := range map[string]string{"TalosNode": "talosnodes", "TalosConsent": "talosconsents", "TalosHistory": "taloshistories"} {
		t.Run(kind, func(t *testing.T) {
			g := NewWithT(t)
			key := KeyOf(resourceOf(controlplanev1.GroupVersion.WithKind(kind)), "ns", "a")

			g.Expect(key).To(Equal("/registry/controlplane.ichor.maesh.dev/" + resource + "/ns/a"))
			g.Expect(kept.MatchString(key) && !perStart.MatchString(key)).To(BeTrue())
		})
	}
}
