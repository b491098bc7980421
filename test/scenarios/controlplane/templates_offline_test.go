// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/crypto/x509"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/maesh-dev/ichor/internal/cli"
	"github.com/maesh-dev/ichor/internal/cli/command/report"
	"github.com/maesh-dev/ichor/test/framework/check"
	"github.com/maesh-dev/ichor/test/framework/tier"
	"github.com/maesh-dev/ichor/test/tools"
)

// For every shipped template, the output of the real "clusterctl generate cluster" is piped into Ichor's offline
// commands. They must accept it as it is, and find one control-plane and one worker config with the requested
// Kubernetes version, ladder[2].
func TestEveryTemplateRendersAndExplainsStraightFromClusterctl(t *testing.T) {
	tier.OnlyReal(t)

	// Only a provider's repository makes clusterctl add the ClusterClass.
	home := t.TempDir()
	release := filepath.Join(home, "infrastructure-all", "v0.1.0")
	config := filepath.Join(home, "clusterctl.yaml")
	check.NoError(t, os.CopyFS(release, os.DirFS("../../../templates")))
	check.NoError(t, os.CopyFS(release, os.DirFS("../../../templates/sim")))
	check.NoError(t, os.WriteFile(config, []byte("providers: [{name: all, type: InfrastructureProvider, url: "+release+"/components.yaml}]"), 0o600))

	files, err := filepath.Glob(filepath.Join(release, "cluster-template*.yaml"))
	NewWithT(t).Expect(files, err).To(ContainElement(HaveSuffix("-topology.yaml")))

	ca, err := x509.NewSelfSignedCertificateAuthority(x509.ECDSA(true))
	check.NoError(t, err)

	certificate := base64.StdEncoding.EncodeToString(ca.CrtPEM)
	key := base64.StdEncoding.EncodeToString(ca.KeyPEM)

	for _, file := range files {
		name := filepath.Base(file)

		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			flavor := strings.NewReplacer("cluster-template-", "", "cluster-template", "", ".yaml", "").Replace(name)

			command, err := tools.ClusterctlCommand(t.Context(), home, "generate", "cluster", "c", "--config", config, "--infrastructure", "all:v0.1.0", "--flavor", flavor,
				"--target-namespace", "fleet", "--kubernetes-version", ladder[2], "--control-plane-machine-count", "3", "--worker-machine-count", "2")
			check.NoError(t, err)

			for variable, value := range templateVariables[strings.Replace(name, "-topology", "", 1)] {
				command.Env = append(command.Env, variable+"="+value)
			}

			command.Stderr = t.Output()
			command.Env = append(command.Env, endpointHost+"="+templateEndpoint, "CONTROL_PLANE_ENDPOINT_LINK=eth0", "INSTALL_DISK=/dev/sda",
				"KUBERNETES_CA_CERT_B64="+certificate, "KUBERNETES_CA_KEY_B64="+key, "ETCD_CA_CERT_B64="+certificate, "ETCD_CA_KEY_B64="+key)

			manifests, err := command.Output()
			check.NoError(t, err)

			run := func(args ...string) []byte {
				streams, _, out, errOut := genericiooptions.NewTestIOStreams()
				streams.In = bytes.NewReader(manifests)
				g.Expect(cli.Main(append(append([]string{"clusterctl-ichor"}, args...), "-f", "-"), "test", streams)).To(BeZero(), "%s%s", errOut, out)

				return out.Bytes()
			}

			var rendered report.RenderResult

			check.NoError(t, json.Unmarshal(run("render", "-o", "json"), &rendered))
			g.Expect(rendered.Machines).To(ConsistOf(HaveField("Role", "ControlPlane"), HaveField("Role", "Worker")))

			for _, machine := range rendered.Machines {
				g.Expect(run("explain", "--machine", machine.Name)).To(ContainSubstring("kubelet:" + ladder[2]))
			}

			g.Expect(run("validate")).To(ContainSubstring("2 machine configs valid"))
			g.Expect(run("images")).To(ContainSubstring("kube-apiserver:" + ladder[2]))
		})
	}
}
