// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"bytes"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapcrd "github.com/maesh-dev/ichor/config/bootstrap/crd"
	controlplanecrd "github.com/maesh-dev/ichor/config/controlplane/crd"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/cli/load/admission"
	"github.com/maesh-dev/ichor/internal/cli/load/inventory"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/test/framework/check"
	"github.com/maesh-dev/ichor/test/framework/harness"
	"github.com/maesh-dev/ichor/test/framework/tier"
)

// providerTemplate describes the template for a third-party infrastructure provider.
type providerTemplate struct {
	name, platform string

	// onlyRendered is true if no test boots the template, and ICHOR_PROVIDER_CRDS may lack its CRDs.
	onlyRendered bool

	// cloudController is part of the URL of its manifest. It is empty if provider IDs come from elsewhere.
	cloudController string

	// These are required in the objects as JSON, in the control plane's config and in every config.
	inObjects, inControlPlane, inConfigs []string
}

const (
	templateEndpoint = "192.0.2.2"

	// talosCCM is the manifest that needs no pod network.
	talosCCM = "/cloud-controller-manager-daemonset.yml"
)

var providerTemplates = []providerTemplate{
	{name: "metal3", platform: "openstack", cloudController: talosCCM, inControlPlane: []string{"os:reader", "metal3://"}},
	{name: "proxmox", platform: "nocloud", cloudController: talosCCM, inControlPlane: []string{"os:reader"}},
	{
		name: "vsphere", platform: "vmware", cloudController: "/vsphere-cloud-controller-manager.yaml",
		inObjects:      []string{`"extensions":["siderolabs/vmtoolsd-guest-agent"]`},
		inControlPlane: []string{"excludeInternalNetworkSubnetCidr: 192.0.2.2/32", "excludeExternalNetworkSubnetCidr: 192.0.2.2/32"},
	},
	{
		name: "hetzner", platform: "hcloud", onlyRendered: true, cloudController: "/hcloud-cloud-controller-manager/",
		inObjects: []string{
			`"controlPlaneEndpoint":{"host":"","port":6443}`, `"source":"InfrastructureMachineName"`,
			`"enabled":true,"networkZone":"eu-central","subnetCidrBlock":"10.0.0.0/24"`, `"addressTypes":["ExternalIP"]`,
		},
	},
	{
		name: "kubevirt", platform: "openstack", onlyRendered: true,
		inObjects: []string{`"checkStrategy":"none"`, `"source":"InfrastructureMachineName"`},
	},
	{
		name: "openstack", platform: "openstack", onlyRendered: true, cloudController: talosCCM,
		inObjects:      []string{`"allowAllInClusterTraffic":true`, `"additionalPorts":[50000]`, `"endpoints":["192.0.2.2"]`},
		inControlPlane: []string{"os:reader"},
	},
	{
		name: "aws", platform: "aws", onlyRendered: true, cloudController: talosCCM,
		inObjects: []string{
			`"insecureSkipSecretsManager":true`, `"fromPort":4789,"protocol":"udp","toPort":4789`, `"fromPort":50000,"protocol":"tcp","toPort":50001`,
		},
		inControlPlane: []string{"os:reader", "backendPort: 4789"},
		inConfigs:      []string{"auto: stable", "registerWithFQDN: true"},
	},
	{name: "tinkerbell", platform: "metal", onlyRendered: true, inConfigs: []string{"provider-id: PROVIDER_ID"}},
}

func (p providerTemplate) file() string {
	return filepath.Join("..", "..", "..", "templates", "cluster-template-"+p.name+".yaml")
}

func (p providerTemplate) generate(s *scenario) []*unstructured.Unstructured {
	variables := maps.Clone(templateVariables[filepath.Base(p.file())])
	if _, asked := variables[endpointHost]; asked {
		variables[endpointHost] = templateEndpoint
	}

	return s.generate(p.file(), variables)
}

// For each infrastructure provider's template, the shipped role must cover its kinds, validation must find nothing, and
// the objects and configs must contain the strings that providerTemplates lists. Each config must also fit into the
// provider's user data.
func TestProviderTemplatesRenderWhatTheirProvidersNeed(t *testing.T) {
	tier.OnlyReal(t)

	rules, err := admission.Load(bootstrapcrd.Bases(), controlplanecrd.Bases())
	check.NoError(t, err)

	role, err := os.ReadFile("../../../config/controlplane/rbac/known_infrastructure_role.yaml")
	check.NoError(t, err)

	for _, provider := range providerTemplates {
		t.Run(provider.name, func(t *testing.T) {
			s := newScenario(t)

			var objects bytes.Buffer

			for _, object := range provider.generate(s) {
				s.Expect(object.GetNamespace()).To(Equal(s.Namespace))
				check.NoError(t, json.NewEncoder(&objects).Encode(object))

				if prefix, ok := strings.CutSuffix(strings.ToLower(object.GetKind()), "machinetemplate"); ok {
					check.Contains(t, string(role), "- "+prefix+"machines\n")
					check.Contains(t, string(role), "- "+prefix+"machinetemplates\n")
				}
			}

			for _, want := range provider.inObjects {
				check.Contains(t, objects.String(), want)
			}

			set, err := manifest.Load(manifest.Files{Names: []string{manifest.Stdin}, Stdin: &objects}, s.Namespace, rules)
			check.NoError(t, err)

			set.Clusters[0].Spec.ControlPlaneEndpoint = clusterv1.APIEndpoint{Host: templateEndpoint, Port: 6443}
			note := func(message string) { t.Log(message) }
			s.Expect(analysis.Validate(set, analysis.Notes{Important: note, Verbose: note}).Findings).To(BeEmpty())

			subjects, _, err := inventory.Subjects(set)
			check.NoError(t, err)
			s.Expect(subjects).To(HaveLen(2))

			for _, subject := range subjects {
				rendered, err := inventory.NewRenderer(set).Render(subject, false)
				check.NoError(t, err)
				check.Equal(t, provider.platform, rendered.ClusterConfig.Spec.Talos.Installer.Platform)

				config := string(rendered.Bytes)
				wanted := provider.inConfigs
				if subject.Machine.ControlPlane {
					wanted = slices.Concat(wanted, provider.inControlPlane, []string{provider.cloudController})
				}

				for _, want := range wanted {
					check.Contains(t, config, want)
				}

				check.Equal(t, provider.cloudController != "", strings.Contains(config, "externalCloudProvider:"))

				// AWS has the lowest limit. A real cluster's RSA service account key is larger than the throwaway one.
				s.Expect(len(config)).To(BeNumerically("<", 16<<10-4<<10))
			}
		})
	}
}

func TestTemplatesAreValidAgainstProviderCRDs(t *testing.T) {
	tier.OnlyReal(t)
	dir := os.Getenv("ICHOR_PROVIDER_CRDS")
	if dir == "" {
		tier.Missing(t, "set ICHOR_PROVIDER_CRDS to a directory with the CRDs in metal3/, proxmox/ and vsphere/")
	}

	cluster := harness.ForTest(t, harness.Options{})
	absent := map[string]bool{}

	for _, provider := range providerTemplates {
		if _, err := os.Stat(filepath.Join(dir, provider.name)); provider.onlyRendered && os.IsNotExist(err) {
			absent[provider.name] = true

			continue
		}

		crds, err := harness.ReadCRDs(filepath.Join(dir, provider.name))
		check.NoError(t, err)
		check.NoError(t, cluster.InstallCRDs(t.Context(), crds...))
	}

	for _, provider := range providerTemplates {
		t.Run(provider.name, func(t *testing.T) {
			if absent[provider.name] {
				tier.Missing(t, "ICHOR_PROVIDER_CRDS has no directory for this provider")
			}

			s := newScenario(t)
			server := cluster.Client()

			objects := slices.DeleteFunc(provider.generate(s),
				func(object *unstructured.Unstructured) bool { return object.GroupVersionKind().Group != theirs })
			s.Expect(objects).NotTo(BeEmpty())

			for _, object := range objects {
				object.SetNamespace(metav1.NamespaceDefault)
				t.Run(object.GetKind(), func(t *testing.T) {
					err := server.Create(s.Ctx, object, client.FieldValidation(metav1.FieldValidationStrict))
					if object.GetKind() == "Metal3DataTemplate" && meta.IsNoMatchError(err) {
						tier.Missing(t, "ICHOR_PROVIDER_CRDS has no CRD for this kind")
					}

					check.NoError(t, err)
				})
			}
		})
	}
}
