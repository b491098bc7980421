// SPDX-License-Identifier: Apache-2.0

// Package templates_test checks the released cluster templates against each supported Talos minor. It starts no server.
package templates_test

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/crypto/x509"
	"github.com/siderolabs/talos/pkg/machinery/config/configloader"
	"github.com/siderolabs/talos/pkg/machinery/config/validation"
	"github.com/siderolabs/talos/pkg/machinery/nethelpers"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"sigs.k8s.io/cluster-api/cmd/clusterctl/client/yamlprocessor"
	utilyaml "sigs.k8s.io/cluster-api/util/yaml"

	"github.com/maesh-dev/ichor/internal/cli"
	"github.com/maesh-dev/ichor/internal/cli/command/report"
	"github.com/maesh-dev/ichor/internal/core/version"
	"github.com/maesh-dev/ichor/test/framework/check"
	"github.com/maesh-dev/ichor/test/tools"
)

const folder = "../../../templates/"

// settings are parts of the templates' patches, which have a form for each Talos minor.
var settings = []string{"PROVIDER_ID", "os:reader", "registerWithFQDN: true", "ccm-1-config", "https://raw.githubusercontent.com/", "Layer2VIPConfig"}

// For every cluster template and Talos minor, the rendered configs must pass that minor's own validation. Each string
// in settings that the template contains must also reach a config.
func TestEveryTemplatePassesTheValidationOfEveryTalosMinor(t *testing.T) {
	files, err := filepath.Glob(folder + "cluster-template-*.yaml")
	NewWithT(t).Expect(files, err).To(ContainElement(HaveSuffix("-tinkerbell.yaml")))

	for _, file := range files {
		flavor := strings.TrimSuffix(strings.TrimPrefix(filepath.Base(file), "cluster-template-"), ".yaml")

		t.Run(flavor, func(t *testing.T) {
			t.Parallel()

			g := NewWithT(t)
			template := read(t, file)
			mode := nodeMode("cloud")
			if provider, isTopology := strings.CutSuffix(flavor, "-topology"); isTopology {
				template += "\n---\n" + read(t, folder+"clusterclass-ichor-"+provider+".yaml")
			}

			if flavor == "tinkerbell" || strings.HasPrefix(flavor, "hosts") {
				mode = "metal"
			}

			wanted := slices.DeleteFunc(slices.Clone(settings), func(setting string) bool { return !strings.Contains(template, setting) })

			for _, first := range version.Minors() {
				var configs string

				minor := first.MinorName()

				for _, machine := range render(t, generate(t, template, minor+".1")) {
					g.Expect(validate(t, first.Contract(), mode, machine.Config)).To(Succeed(), "%s on Talos %s", machine.Name, minor)
					configs += machine.Config
				}

				for _, setting := range wanted {
					g.Expect(strings.Contains(configs, setting)).To(BeTrue(), "%s on Talos %s", setting, minor)
				}
			}
		})
	}
}

// The metadata service serves the machine config with its secrets, so a routing rule must block pods from reaching it.
// Configs for Talos v1.12 are not checked.
func TestCloudTemplatesKeepPodsFromTheUserData(t *testing.T) {
	for _, flavor := range []string{"hetzner", "openstack"} {
		t.Run(flavor, func(t *testing.T) {
			for _, first := range version.Minors() {
				g := NewWithT(t)
				minor := first.MinorName()

				for _, machine := range render(t, generate(t, read(t, folder+"cluster-template-"+flavor+".yaml"), minor+".1")) {
					if minor != "v1.12" {
						g.Expect(machine.Config).To(MatchRegexp(`src: 10.244.0.0/16\s+dst: 169.254.169.254/32\s+(table: .*\s+)?action: prohibit`), "%s on %s", flavor, minor)
					}
				}
			}
		})
	}
}

// Hetzner machines have public addresses, so the template's firewall opens only the Kubernetes API, the Talos API and
// the NodePorts to everyone. Other ports are open only to the private network (10.0.0.0/24) and to pods. The kubelet,
// etcd and Flannel must use that private network.
func TestHetznerNodesAdmitOnlyTheirPrivateNetworkExceptOnPublicPorts(t *testing.T) {
	for _, first := range version.Minors() {
		g := NewWithT(t)
		minor := first.MinorName()

		for _, machine := range render(t, generate(t, read(t, folder+"cluster-template-hetzner.yaml"), minor+".1")) {
			config, err := configloader.NewFromBytes([]byte(machine.Config))
			g.Expect(err).NotTo(HaveOccurred())

			var open []string
			for _, rule := range config.NetworkRules().Rules() {
				open = append(open, fmt.Sprint(rule.Protocol(), rule.PortRanges(), rule.Subnets()))
			}

			g.Expect(config.NetworkRules().DefaultAction()).To(Equal(nethelpers.DefaultActionBlock), minor)
			g.Expect(open).To(ConsistOf(
				"tcp [[6443 6443] [30000 32767] [50000 50000]] [0.0.0.0/0 ::/0]", "udp [[30000 32767]] [0.0.0.0/0 ::/0]",
				"tcp [[1 65535]] [10.0.0.0/24 10.244.0.0/16]", "udp [[1 65535]] [10.0.0.0/24 10.244.0.0/16]",
			), minor)
			g.Expect(config.K8sNodeConfig().NodeIP().ValidSubnets()).To(ConsistOf("10.0.0.0/24"), minor)
			g.Expect(config.RunDefaultDHCPOperators()).To(BeTrue(), "the private link's address on %s", minor)

			if config.Machine().Type().IsControlPlane() {
				g.Expect(config.Cluster().Etcd().AdvertisedSubnets()).To(ConsistOf("10.0.0.0/24"), minor)
				g.Expect(config.K8sFlannelCNIConfig().ExtraArgs()).To(ConsistOf("--iface=eth1"), minor)
				g.Expect(machine.Config).To(ContainSubstring("/ccm-networks.yaml"), minor)
			}
		}
	}
}

func TestTemplatesDefaultToTheNewestGoodTalosRelease(t *testing.T) {
	g := NewWithT(t)

	files, err := filepath.Glob(folder + "cluster-template-*.yaml")
	g.Expect(files, err).NotTo(BeEmpty())

	for _, file := range files {
		g.Expect(read(t, file)).To(ContainSubstring("${TALOS_VERSION:=%s}", version.DefaultTalos()), file)
	}
}

func read(t *testing.T, file string) string {
	t.Helper()

	content, err := os.ReadFile(file)
	check.NoError(t, err)

	return string(content)
}

// generate substitutes the variables and encodes the objects again, as clusterctl does. Only the providers read the
// unlisted variables.
func generate(t *testing.T, template, talos string) []byte {
	t.Helper()

	ca, err := x509.NewSelfSignedCertificateAuthority(x509.ECDSA(true))
	check.NoError(t, err)

	certificate := base64.StdEncoding.EncodeToString(ca.CrtPEM)
	key := base64.StdEncoding.EncodeToString(ca.KeyPEM)
	values := map[string]string{
		"CLUSTER_NAME": "c", "NAMESPACE": "default", "TALOS_VERSION": talos, "KUBERNETES_VERSION": "v1.35.2",
		"CONTROL_PLANE_MACHINE_COUNT": "3", "WORKER_MACHINE_COUNT": "2", "CONTROL_PLANE_ENDPOINT_HOST": "192.0.2.2", "INSTALL_DISK": "/dev/sda",
		"DNS_SERVERS": "[192.0.2.1]", "OPENSTACK_FLAVOR": "large", "NODE_IP_RANGES": "[192.0.2.10-192.0.2.99]", "TEMPLATE_VMID": "100",
		"KUBERNETES_CA_CERT_B64": certificate, "KUBERNETES_CA_KEY_B64": key, "ETCD_CA_CERT_B64": certificate, "ETCD_CA_KEY_B64": key,
	}

	processor := yamlprocessor.NewSimpleProcessor()
	defaults, err := processor.GetVariableMap([]byte(template))
	check.NoError(t, err)

	processed, err := processor.Process([]byte(template), func(name string) (string, error) {
		if value, listed := values[name]; listed {
			return value, nil
		}

		if value, known := defaults[name]; known && value == nil {
			return "example", nil
		}

		return "", errors.New("not set")
	})
	check.NoError(t, err)

	objects, err := utilyaml.ToUnstructured(processed)
	check.NoError(t, err)

	manifests, err := utilyaml.FromUnstructured(objects)
	check.NoError(t, err)

	return manifests
}

func render(t *testing.T, manifests []byte) []report.RenderedMachine {
	t.Helper()

	g := NewWithT(t)
	streams, _, out, errOut := genericiooptions.NewTestIOStreams()
	streams.In = bytes.NewReader(manifests)
	g.Expect(cli.Main([]string{"clusterctl-ichor", "render", "--show-secrets", "-o", "json", "-f", "-"}, "test", streams)).To(BeZero(), "%s", errOut)
	g.Expect(errOut.String()).NotTo(ContainSubstring("[rule:"))

	var rendered report.RenderResult

	check.NoError(t, json.Unmarshal(out.Bytes(), &rendered))
	g.Expect(rendered.Machines).To(HaveLen(2))

	return rendered.Machines
}

// nodeMode is the mode in which Talos validates a config.
type nodeMode string

func (m nodeMode) String() string        { return string(m) }
func (m nodeMode) RequiresInstall() bool { return m == "metal" }
func (nodeMode) InContainer() bool       { return false }

// validate uses the machinery of the Talos minor itself.
func validate(t *testing.T, minor version.Contract, mode nodeMode, config string) error {
	t.Helper()

	if minor == version.Newest() {
		loaded, err := configloader.NewFromBytes([]byte(config))
		if err == nil {
			_, err = loaded.ValidateAsClient(mode, validation.WithLocal())
		}

		return err
	}

	validator, err := tools.Path(t.Context(), tools.Validator(minor))
	check.NoError(t, err)

	command := exec.CommandContext(t.Context(), validator, "-mode", mode.String())
	command.Stdin = strings.NewReader(config)

	if verdict, err := command.CombinedOutput(); err != nil {
		return errors.Join(err, errors.New(string(verdict)))
	}

	return nil
}
