// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"bytes"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/management"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/loopback"
	play "github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/tier"
	"github.com/maesh-dev/ichor/test/tools"
)

// endpointHost is the variable for the control plane's address, which differs for each test.
const endpointHost = "CONTROL_PLANE_ENDPOINT_HOST"

// templateVariables lists each template's variables without a default, other than clusterctl's flags. The test fails if
// a template's variables differ. These names are released.
var templateVariables = map[string]map[string]string{
	"cluster-template.yaml":          {},
	"cluster-template-topology.yaml": {},
	"cluster-template-metal3.yaml": {
		endpointHost: "", "IMAGE_URL": "https://images.example.com/openstack-amd64.qcow2", "IMAGE_CHECKSUM": "https://images.example.com/SHA256SUMS",
	},
	"cluster-template-proxmox.yaml": {
		endpointHost: "", "NODE_IP_RANGES": "[192.0.2.10-192.0.2.99]", "GATEWAY": "192.0.2.1", "DNS_SERVERS": "[192.0.2.1]",
		"PROXMOX_SOURCENODE": "pve1", "TEMPLATE_VMID": "100",
	},
	"cluster-template-vsphere.yaml": {
		endpointHost: "", "VSPHERE_SERVER": "vcenter.example.com", "VSPHERE_TLS_THUMBPRINT": "AA:BB", "VSPHERE_DATACENTER": "dc",
		"VSPHERE_DATASTORE": "ds", "VSPHERE_FOLDER": "talos", "VSPHERE_RESOURCE_POOL": "pool", "VSPHERE_TEMPLATE": "talos-v1.14.1", "VSPHERE_NETWORK": "VM Network",
	},
	"cluster-template-hetzner.yaml":  {"HCLOUD_IMAGE_NAME": "talos-v1.14.1"},
	"cluster-template-kubevirt.yaml": {"IMAGE_URL": "https://images.example.com/openstack-amd64.raw.xz"},
	"cluster-template-openstack.yaml": {
		endpointHost: "", "OPENSTACK_EXTERNAL_NETWORK_ID": "6f1f7b52-3c0e-4d8a-9b57-0a4d2c9e8f11", "DNS_SERVERS": "[192.0.2.1]",
		"OPENSTACK_FLAVOR": "m1.large", "OPENSTACK_IMAGE_NAME": "talos-v1.14.1",
	},
	"cluster-template-aws.yaml": {"AWS_REGION": "eu-west-1", "AWS_AMI_ID": "ami-0123456789abcdef0", "MANAGEMENT_CIDR": "198.51.100.0/24"},
	"cluster-template-tinkerbell.yaml": {
		endpointHost: "", "CONTROL_PLANE_ENDPOINT_LINK": "eno1", "IMAGE_URL": "https://images.example.com/metal-amd64.raw.zst",
	},
}

// theirs is the API group of third-party infrastructure providers. TestTemplatesAreValidAgainstProviderCRDs validates
// the templates' objects in that group.
const theirs = "infrastructure.cluster.x-k8s.io"

// The real clusterctl generates a cluster from each file in templates/. The API server and all webhooks accept it with
// strict validation, and its control plane comes up. Simulated machines replace those of other providers. Templates
// that are only rendered are left to TestProviderTemplatesRenderWhatTheirProvidersNeed. CI boots only the plain one of
// templates/sim, and submits the others as a dry run: that test validates their machine configs, and
// TestClassVariablesReachTheMachineConfigs boots the topology.
func TestEveryTemplateYieldsAWorkingCluster(t *testing.T) {
	t.Parallel()

	files, err := filepath.Glob(filepath.Join("..", "..", "..", "templates", "cluster-template*.yaml"))
	NewWithT(t).Expect(err).NotTo(HaveOccurred())

	onSim, err := filepath.Glob(filepath.Join("..", "..", "..", "templates", "sim", "cluster-template*.yaml"))
	NewWithT(t).Expect(err).NotTo(HaveOccurred())

	// The e2e suite covers the templates for CAPD and for the released classes, and the hosts suite the one for TalosHosts.
	files = slices.DeleteFunc(append(files, onSim...), regexp.MustCompile(`-(capd|hosts|hosts-topology|proxmox-topology)\.yaml$`).MatchString)
	NewWithT(t).Expect(files).To(HaveLen(len(templateVariables)))

	for _, file := range files {
		if slices.ContainsFunc(providerTemplates, func(p providerTemplate) bool { return p.onlyRendered && p.file() == file }) {
			continue
		}

		t.Run(filepath.Base(file), func(t *testing.T) {
			s := parallel(t)

			variables := maps.Clone(templateVariables[filepath.Base(file)])
			if _, asked := variables[endpointHost]; asked {
				variables[endpointHost] = s.freeAddress()
			}

			objects := s.generate(file, variables)

			boots := tier.Long || filepath.Base(file) == "cluster-template.yaml"
			options := []client.CreateOption{client.FieldValidation(metav1.FieldValidationStrict)}

			if !boots {
				options = append(options, client.DryRunAll)
			}

			if filepath.Base(file) == "cluster-template-topology.yaml" {
				s.class("Light", nil)
			}

			for _, object := range objects {
				s.Expect(object.GetNamespace()).To(Equal(s.Namespace))

				if object.GetKind() == "Metal3DataTemplate" {
					continue // The simulated provider has no equivalent.
				}

				if object.GetKind() == "TalosClusterConfig" { // Do not call the public Image Factory.
					s.Expect(unstructured.SetNestedField(object.Object, "Disabled", "spec", "talos", "imageFactory", "registration")).To(Succeed())
				}

				object := simulated(object)
				s.Expect(s.Client.Create(s.Ctx, object, options...)).To(Succeed(), "%s %s", object.GetKind(), object.GetName())
			}

			if boots {
				s.comesUp()
				s.DeleteCluster()
			}
		})
	}
}

// The test sets the ClusterClass variables for the install disk, config contract, hostname, patches and rollout strategy.
func TestClassVariablesReachTheMachineConfigs(t *testing.T) {
	s := parallel(t)
	s.class("Light", nil)
	s.Create(builder.PoolPatch("control-planes", builder.Sysctl("vm.max_map_count", "262144")))

	for _, object := range s.generate(filepath.Join("..", "..", "..", "templates", "sim", "cluster-template-topology.yaml"), map[string]string{"ROLLOUT_STRATEGY": "OnDelete"}) {
		if object.GetKind() == "Cluster" {
			variables, _, err := unstructured.NestedSlice(object.Object, "spec", "topology", "variables")
			s.Expect(err).NotTo(HaveOccurred())

			for name, value := range map[string]any{
				"installDisk": "/dev/sda", "configContract": "v1.13", "hostnameSource": "InfrastructureMachineName",
				"controlPlanePatches": []any{map[string]any{"name": "control-planes"}}, "workerPatches": []any{map[string]any{"name": "workers"}},
			} {
				variables = append(variables, map[string]any{"name": name, "value": value})
			}

			s.Expect(unstructured.SetNestedSlice(object.Object, variables, "spec", "topology", "variables")).To(Succeed())
		}

		s.Expect(s.Client.Create(s.Ctx, object)).To(Succeed())
	}

	s.comesUp()

	tcp := s.ControlPlane()
	s.Expect(tcp.Spec.Rollout.Strategy.Type).To(Equal(controlplanev1.OnDeleteRollout))

	want := bootstrapv1.TalosConfigSpec{
		Install: bootstrapv1.InstallSpec{Disk: "/dev/sda"}, ConfigContract: "v1.13",
		Hostname:  bootstrapv1.HostnameSpec{Source: bootstrapv1.HostnameSourceInfrastructureMachineName},
		PatchRefs: []bootstrapv1.PatchReference{{Name: "control-planes"}},
	}
	s.Expect(tcp.Spec.TalosConfigSpec).To(Equal(want))

	want.PatchRefs = []bootstrapv1.PatchReference{{Name: "workers"}}
	s.Expect(s.workerTemplate(s).Spec.Template.Spec).To(Equal(want))

	config := s.configOf(s.ControlPlaneMachines()[0].Name)
	s.Expect(config).To(ContainSubstring("disk: /dev/sda"))
	s.Expect(config).To(ContainSubstring("factory.talos.dev/metal-installer/"), "what is installed is for the platform that the template says")
	s.Expect(config).To(ContainSubstring(`vm.max_map_count: "262144"`))

	s.rejectsASkippedMinor("v1.38.0")
	s.DeleteCluster()
}

// freeAddress returns a loopback address that no other test on this host uses. The cluster's endpoint reserves it again later.
func (s *scenario) freeAddress() string {
	s.t.Helper()

	var reservations loopback.Reservations

	address, err := reservations.Address(6443)
	s.Expect(err).NotTo(HaveOccurred())
	s.Expect(reservations.Release()).To(Succeed())

	return address
}

// required returns a template's variables that have no default and are neither clusterctl's own nor the default of another.
func required(t *testing.T, content []byte) []string {
	t.Helper()

	own := []string{"CLUSTER_NAME", "NAMESPACE", "KUBERNETES_VERSION", "CONTROL_PLANE_MACHINE_COUNT", "WORKER_MACHINE_COUNT"}

	var found []string

	for _, match := range regexp.MustCompile(`[^=]\$\{([A-Z0-9_]+)\}`).FindAllSubmatch(content, -1) {
		if name := string(match[1]); !slices.Contains(own, name) && !slices.Contains(found, name) {
			found = append(found, name)
		}
	}

	return found
}

// generate runs clusterctl on a template to get cluster c, with one control-plane machine and one worker.
func (s *scenario) generate(file string, variables map[string]string) []*unstructured.Unstructured {
	s.t.Helper()

	content, err := os.ReadFile(file)
	s.Expect(err).NotTo(HaveOccurred())

	for _, name := range required(s.t, content) {
		s.Expect(variables).To(HaveKey(name), "give it a default, or say it in the test and in docs/quick-start.md")
	}

	command, err := tools.ClusterctlCommand(s.Ctx, s.t.TempDir(), "generate", "cluster", "c", "--from", file, "--target-namespace", s.Namespace,
		"--kubernetes-version", ladder[2], "--control-plane-machine-count", "1", "--worker-machine-count", "1")
	s.Expect(err).NotTo(HaveOccurred())

	for name, value := range variables {
		s.Expect(string(content)).To(ContainSubstring("${"+name), "the template does not ask for it")

		command.Env = append(command.Env, name+"="+value)
	}

	var messages bytes.Buffer

	command.Stderr = &messages

	manifests, err := command.Output()
	s.Expect(err).NotTo(HaveOccurred(), "%s", messages.String())

	objects, err := management.DecodeYAML(manifests)
	s.Expect(err).NotTo(HaveOccurred())

	return objects
}

// simulated replaces another infrastructure provider's kinds in an object with those of the simulated provider.
func simulated(object *unstructured.Unstructured) *unstructured.Unstructured {
	content, err := yaml.Marshal(object.Object)
	if err != nil {
		panic(errors.Join(err, errors.New("what was read from YAML can be written")))
	}

	text := string(content)

	for _, prefix := range []string{"Metal3", "Proxmox", "VSphere"} {
		for _, kind := range []string{"Cluster", "MachineTemplate"} {
			text = strings.ReplaceAll(text, "kind: "+prefix+kind+"\n", "kind: Sim"+kind+"\n")
		}
	}

	foreign := object.GroupVersionKind().Group == theirs
	text = strings.ReplaceAll(text, theirs+"\n", "infrastructure.ichor.maesh.dev\n")

	objects, err := management.DecodeYAML([]byte(text))
	if err != nil {
		panic(err)
	}

	out := objects[0]
	if foreign {
		out.SetAPIVersion("infrastructure.ichor.maesh.dev/v1alpha1")
	}

	spec := map[string]any{}

	switch {
	case out.GetKind() == "SimCluster":
		spec["fidelity"] = "Light"

		if endpoint, ok, _ := unstructured.NestedMap(object.Object, "spec", "controlPlaneEndpoint"); ok {
			spec["controlPlaneEndpoint"] = endpoint
		}
	case out.GetKind() == "SimMachineTemplate" && foreign:
		spec["template"] = map[string]any{"spec": map[string]any{"platform": "Cloud"}}
	default:
		return out
	}

	out.Object["spec"] = spec

	return out
}

// comesUp waits until etcd is bootstrapped on the first control-plane machine, which shows that Talos accepted its config.
func (s *scenario) comesUp() {
	s.t.Helper()

	s.Eventually(func(g Gomega) {
		cluster := &clusterv1.Cluster{}
		g.Expect(s.Client.Get(s.Ctx, s.Key("c"), cluster)).To(Succeed())
		g.Expect(cluster.Spec.ControlPlaneRef.IsDefined()).To(BeTrue(), play.Describe(cluster))

		tcp := &controlplanev1.TalosControlPlane{}
		g.Expect(s.Client.Get(s.Ctx, s.Key(cluster.Spec.ControlPlaneRef.Name), tcp)).To(Succeed())
		g.Expect(tcp.Status.Plan.Reason).To(Equal(controlplanev1.PlanWaitingForAPIServerReason), "%+v%s", tcp.Status.Plan, play.Describe(tcp))
		g.Expect(tcp.Annotations).To(HaveKey(controlplanev1.BootstrapAnnotation))
	}).Should(Succeed())

	s.countBootstraps()
}

// configOf returns the config that a machine booted from.
func (s *scenario) configOf(machine string) string {
	s.t.Helper()

	return string(play.Get(s, machine, &corev1.Secret{}).Data["value"])
}
