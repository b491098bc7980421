// SPDX-License-Identifier: Apache-2.0

package nodeoperations_test

import (
	"testing"

	. "github.com/onsi/gomega"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/bubble"
)

func TestNodesAreChangedAfterTheProviderLostTheirAddresses(t *testing.T) {
	bubble.OneWorker.Run(t, func(c *bubble.Cluster) {
		c.Expect(c.Machine("cp1").Annotations[controlplanev1.LastKnownNodeAnnotation]).To(ContainSubstring(c.Node("cp1").Address()))

		// Only its Node knows the worker's address.
		c.KillManager()
		c.EditMachines("w1", func(m *clusterv1.Machine) { delete(m.Annotations, controlplanev1.LastKnownNodeAnnotation) })
		c.EditMachines("", func(m *clusterv1.Machine) {
			m.Status.Addresses = clusterv1.MachineAddresses{{Type: clusterv1.MachineInternalDNS, Address: m.Name}}
		})
		c.StartManager()

		c.Patch("sysctl", "", bubble.Sysctl)
		c.RunUntil("both nodes have the change", func() bool { return bubble.Count(c.Nodes(""), bubble.Stores(bubble.SysctlMark)) == 2 })
		c.Converge()
		c.StaysPut()
	})
}
