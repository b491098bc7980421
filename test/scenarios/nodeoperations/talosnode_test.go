// SPDX-License-Identifier: Apache-2.0

package nodeoperations_test

import (
	"os/exec"
	"testing"

	. "github.com/onsi/gomega"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/tier"
	"github.com/maesh-dev/ichor/test/sim/talossim"
	"github.com/maesh-dev/ichor/test/tools"
)

// The Machine of a failed upgrade is Ready and UpToDate, so only its TalosNode and Ichor's condition can tell.
func TestKubectlAndClusterctlShowAFailedUpgrade(t *testing.T) {
	tier.OnlyReal(t)

	c := parallel(t, shape{workers: 1})
	c.Node("w1").SetFaults(talossim.Faults{InstallExitCode: 1})
	c.upgradeWorkers()
	c.reports(controlplanev1.OperationFailedReason)

	connection := []string{"--namespace", c.Namespace, "--kubeconfig", c.KubeconfigPath()}
	kubectl, err := tools.Path(c.Ctx, tools.Kubectl)
	c.Expect(err).NotTo(HaveOccurred())

	c.eventually(func(g Gomega) {
		g.Expect(exec.CommandContext(c.Ctx, kubectl, append(connection, "get", "talosnodes")...).Output()).To(
			MatchRegexp(`w1 .* %s +True +Needs you +OperationFailed +Install +\d+\w+ +upgrade Talos .* run 'clusterctl ichor retry w1 `, talos113))

		describe, err := tools.ClusterctlCommand(c.Ctx, t.TempDir(), append([]string{"describe", "cluster", scenario.Cluster, "--show-conditions", "Machine", "--color=false"}, connection...)...)
		g.Expect(err).NotTo(HaveOccurred())
		g.Expect(describe.Output()).To(MatchRegexp(`NodeOperations +False +OperationFailed .* Machine w1`))
	})
}
