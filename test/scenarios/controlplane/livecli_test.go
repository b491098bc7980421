// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"slices"
	"testing"

	. "github.com/onsi/gomega"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/maesh-dev/ichor/internal/cli"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/tier"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// Without -f, these commands read their objects from the management cluster. render must then print the Machine's
// actual config, and missing RBAC permissions must be named. The first argument of run is the expected exit code.
func TestRenderExplainValidateAndImagesCommandsWorkOnALiveCluster(t *testing.T) {
	tier.OnlyReal(t)

	s := parallel(t)
	s.Create(builder.Patch("c", "maps", builder.Sysctl("vm.max_map_count", "262144")), clusterOf(infrav1.FidelityLight, 1), builder.Workers("c", "workers", 0))
	s.comesUp()

	name := s.ControlPlaneMachines()[0].Name
	run := func(exit int, args ...string) string {
		streams, _, out, messages := genericiooptions.NewTestIOStreams()
		args = slices.Concat([]string{"clusterctl-ichor"}, args, []string{"--kubeconfig", s.KubeconfigPath(), "-n", s.Namespace})
		s.Expect(cli.Main(args, "test", streams)).To(Equal(exit), "%s%s", messages, out)

		return messages.String() + out.String()
	}

	s.Expect(run(0, "render", "--machine", name, "--show-secrets")).To(HaveSuffix(s.configOf(name)))
	s.Expect(run(0, "render", "--machine", name)).NotTo(HaveSuffix(s.configOf(name)), "secrets are masked")
	s.Expect(run(0, "explain", "--machine", name, "SysctlConfig")).To(ContainSubstring("TalosConfigPatch " + s.Namespace + "/maps"))
	s.Expect(run(0, "validate")).To(And(ContainSubstring("0 errors"), ContainSubstring("3 machine configs valid")))
	s.Expect(run(0, "images")).To(ContainSubstring("kube-apiserver:" + builder.KubernetesVersion))
	s.Expect(run(cli.ExitUsage, "validate", "--as", "nobody")).To(ContainSubstring("list Clusters in namespace"))
	s.DeleteCluster()
}
