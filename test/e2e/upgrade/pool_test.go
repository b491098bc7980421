// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package upgrade_test

import (
	. "github.com/onsi/gomega"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/test/framework/builder"
)

const emptyPool = "empty"

// createEmptyPool creates a MachineDeployment without replicas, with a patch that breaks the rule kubelet-sysctl.
func (c *cluster) createEmptyPool() {
	for _, object := range builder.Objects(
		builder.Workers(clusterName, emptyPool, 0).Label("pool", emptyPool),
		builder.Patch(clusterName, emptyPool, builder.Sysctl("vm.overcommit_memory", "2")).Pool("pool", emptyPool),
	) {
		c.Eventually(func() error { return c.client.Create(c.t.Context(), object) }).Should(Succeed())
	}
}

// scaleUpEmptyPool waits until the pool's first Machine has bootstrap data.
func (c *cluster) scaleUpEmptyPool() {
	c.patch(&clusterv1.MachineDeployment{}, emptyPool, `{"spec":{"replicas":1}}`)
	c.Eventually(c.machines).Should(ContainElement(And(
		HaveField("Labels", HaveKeyWithValue("pool", emptyPool)),
		HaveField("Spec.Bootstrap.DataSecretName", Not(BeNil())),
	)))
}
