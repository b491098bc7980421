// SPDX-License-Identifier: Apache-2.0

package etcdbackup

import (
	"testing"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
)

func TestMachineIsNamedWithItsHost(t *testing.T) {
	g := NewWithT(t)
	m := clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Name: "lab-x7k2p"}}
	g.Expect(withHost(m)).To(Equal("lab-x7k2p"))

	m.Labels = map[string]string{infrastructurev1.HostLabel: "cp-1"}
	g.Expect(withHost(m)).To(Equal("lab-x7k2p on cp-1"))
}
