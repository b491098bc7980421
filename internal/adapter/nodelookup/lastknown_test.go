// SPDX-License-Identifier: Apache-2.0

package nodelookup_test

import (
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/nodelookup"
)

// A move drops the Machine's nodeRef. Without the name, the volumes of a stopped machine would hold nothing.
func TestMovedMachineKeepsTheNameOfItsDeletedNode(t *testing.T) {
	g := NewWithT(t)
	identity := nodelookup.Of(&clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{
		Name: "m", Annotations: map[string]string{controlplanev1.LastKnownNodeAnnotation: `{"nodeName":"stopped"}`},
	}}, nil, nil)

	g.Expect(identity.Find([]corev1.Node{{ObjectMeta: metav1.ObjectMeta{Name: "other"}}})).To(Equal("stopped"))
	g.Expect(identity.Find([]corev1.Node{{ObjectMeta: metav1.ObjectMeta{Name: "stopped"}}})).To(BeEmpty(), "another machine has taken the name")
}
