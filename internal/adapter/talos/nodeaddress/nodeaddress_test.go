// SPDX-License-Identifier: Apache-2.0

package nodeaddress

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// Preferred returns one address per Machine, sorted. It skips the control-plane endpoint (10.0.0.100), an address that
// two Machines report (10.0.0.9), and one that is known only from an annotation (10.0.0.3).
func TestPreferredOmitsSharedAndLastKnownAddresses(t *testing.T) {
	machine := func(name string, ips ...string) clusterv1.Machine {
		m := clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Name: name}}
		for _, ip := range ips {
			m.Status.Addresses = append(m.Status.Addresses, clusterv1.MachineAddress{Type: clusterv1.MachineInternalIP, Address: ip})
		}

		return m
	}

	moved := machine("moved")
	moved.Annotations = map[string]string{
		controlplanev1.LastKnownNodeAnnotation: `{"nodeName":"moved","addresses":[{"type":"InternalIP","address":"10.0.0.3"}]}`,
	}

	machines := []clusterv1.Machine{machine("b", "10.0.0.9", "10.0.0.2"), machine("a", "10.0.0.100", "10.0.0.9", "10.0.0.1"), moved}
	check.Equal(t, []string{"10.0.0.1", "10.0.0.2"}, Selector{Endpoint: "10.0.0.100"}.Preferred(machines))
}
