// SPDX-License-Identifier: Apache-2.0

package hosts_test

import (
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/config/machine"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/yaml"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	machineconfigv1alpha1 "github.com/maesh-dev/ichor/api/machineconfig/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/site"
	"github.com/maesh-dev/ichor/test/sim/factorysim"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const otherUUID = "4c4c4544-0042-4d10-8051-b4c04f564433"

func (l *lab) addHostOfAnotherCluster(name string) {
	other, err := talossim.NewCluster("other", "https://"+l.endpoint+":6443", "v1.14", builder.KubernetesVersion)
	l.Expect(err).NotTo(HaveOccurred())

	config, err := other.Config(machine.TypeControlPlane)
	l.Expect(err).NotTo(HaveOccurred())

	l.nodes[name], err = l.World().Start(l.Ctx, talossim.NodeOptions{Name: name}, config)
	l.Expect(err).NotTo(HaveOccurred())
	l.Create(builder.These{builder.Host(name, l.nodes[name].Address())})
}

func TestUnusableHostsReceiveNoConfig(t *testing.T) {
	t.Parallel()

	l := newLab(t, infrav1.FidelityLight)

	l.Step("each host reports its problem", func() {
		l.addHost("off")
		l.nodes["off"].PowerOff()
		l.addHost("replaced", func(spec *infrastructurev1.TalosHostSpec) { spec.SystemUUID = otherUUID })
		l.addHost("impostor", func(spec *infrastructurev1.TalosHostSpec) {
			spec.CertificateFingerprint = strings.Repeat("A", 43) + "="
		})
		l.addHostOfAnotherCluster("foreign")
		l.addHost("twin")
		l.Create(builder.These{builder.Host("other-twin", l.nodes["twin"].Address())})

		l.HostIs("off", available, infrastructurev1.UnreachableReason, "TalosHost off", l.nodes["off"].Address(), "check that the machine is powered on")
		l.HostIs("replaced", available, infrastructurev1.IdentityMismatchReason, "TalosHost replaced", l.nodes["replaced"].UUID(), "set spec.systemUUID")
		l.HostIs("impostor", available, infrastructurev1.IdentityMismatchReason, "TalosHost impostor", "spec.certificateFingerprint")
		l.HostIs("foreign", available, infrastructurev1.AlreadyConfiguredReason, "TalosHost foreign", "reset the machine")
		l.HostIs("twin", available, infrastructurev1.DuplicateAddressReason, "/other-twin; correct or delete")
		l.HostIs("other-twin", available, infrastructurev1.DuplicateAddressReason, "/twin; correct or delete")
	})

	l.Step("init rejects them by address", func() {
		output, exit := site.CLI("init", cluster, "--output-dir", t.TempDir(), "--control-plane", l.nodes["off"].Address(), "--worker", l.nodes["foreign"].Address())
		l.Expect(exit).To(Equal(2))
		l.Expect(output).To(And(ContainSubstring(l.nodes["off"].Address()+": no connection"), ContainSubstring(l.nodes["foreign"].Address()+" already has a config")))
	})

	l.Step("a Machine waits, and names the hosts", func() {
		l.Create(bareCluster())
		l.Create(machineOn(builder.AnyHost(), "m"))
		l.AwaitCondition(&clusterv1.Machine{}, "m", clusterv1.MachineInfrastructureReadyCondition, metav1.ConditionFalse, "No available TalosHost", "foreign (AlreadyConfigured)")
		l.AwaitCondition(&bootstrapv1.TalosConfig{}, "m", bootstrapv1.TalosConfigDataSecretAvailableCondition, metav1.ConditionFalse, "claim a TalosHost")
		l.Steady()
		l.untouched("off", "replaced", "impostor", "foreign", "twin")
	})

	l.Step("the fingerprint from the console lets it continue", func() {
		fingerprint := talos.InspectMaintenance(l.Ctx, l.nodes["impostor"].Address()).Boot

		l.editHost("impostor", func(host *infrastructurev1.TalosHost) { host.Spec.CertificateFingerprint = fingerprint })
		l.HostIs("impostor", provisioned, infrastructurev1.ProvisionedReason)
		l.untouched("off", "replaced", "foreign", "twin")
	})
}

// If a claimed host's address leads to a machine with another UUID, neither machine gets a config. If Talos then
// rejects the config, deleting the Machine frees the host without a reset.
func TestAnotherMachineAtAKnownAddressIsNotConfigured(t *testing.T) {
	t.Parallel()

	l := newLab(t, infrav1.FidelityLight)
	l.addHost("h")
	l.HostIs("h", available, infrastructurev1.AvailableReason)

	// The Machine claims the host, but gets no config before the TalosClusterConfig exists.
	objects := bareCluster().Config(func(spec *bootstrapv1.TalosClusterConfigSpec) { spec.Talos.Version = nextTalos }).Objects()
	simCluster, clusterConfig, object := objects[0], objects[1], objects[2]

	l.Create(builder.These{simCluster, object}, machineOn(builder.Hosts{HostName: "h"}, "m"))
	l.HostIs("h", infrastructurev1.HostClaimed, infrastructurev1.WaitingForBootstrapDataReason)

	l.nodes["other"] = l.Boot(talossim.NodeOptions{Name: "other"})
	l.editHost("h", func(host *infrastructurev1.TalosHost) { host.Spec.Address = l.nodes["other"].Address() })

	l.Create(builder.These{clusterConfig})
	l.AwaitCondition(&clusterv1.Machine{}, "m", clusterv1.MachineBootstrapConfigReadyCondition, metav1.ConditionTrue)
	l.HostIs("h", infrastructurev1.HostClaimed, infrastructurev1.IdentityMismatchReason, "instead of "+l.nodes["h"].UUID())
	l.Steady()
	l.untouched("h", "other")

	// The host runs Talos 1.13, but its machine config is rendered for Talos 1.14.
	l.editHost("h", func(host *infrastructurev1.TalosHost) { host.Spec.Address = l.nodes["h"].Address() })
	l.HostIs("h", provisioning, infrastructurev1.ConfigRejectedReason, "Talos rejected the config", "delete Machine m")

	l.StartDeletion(&clusterv1.Machine{}, "m")
	l.HostIs("h", available, infrastructurev1.AvailableReason)
	l.Expect(l.nodes["h"].CallCount("Reset")).To(BeZero())
}

func TestInvalidTalosHostsAndTalosHostMachineChangesAreRejected(t *testing.T) {
	t.Parallel()

	l := newLab(t, infrav1.FidelityLight)
	create := func(host *infrastructurev1.TalosHost) error {
		host.Namespace = l.Namespace

		return l.Client.Create(l.Ctx, host)
	}

	l.Expect(create(builder.Host("name", "node.example.com"))).To(MatchError(ContainSubstring("must be an IP address")))
	l.Expect(create(builder.Host(strings.Repeat("a", 64), "127.0.0.1"))).To(MatchError(ContainSubstring("at most 63 characters")))

	object := &infrastructurev1.TalosHostMachine{}
	l.Create(builder.These{builder.Hosts{HostName: "a"}.Machine("m")})
	l.AwaitCondition(object, "m", infrastructurev1.ReadyCondition, metav1.ConditionFalse, "Waiting for a Machine")

	object.Spec.HostName = "b"
	l.Expect(l.Client.Update(l.Ctx, object)).To(MatchError(ContainSubstring("immutable")))
}

func TestHostIsNotErasedIfItsSchematicIsInvalidOrItsHostnameIsTaken(t *testing.T) {
	t.Parallel()

	l := newLab(t, infrav1.FidelityLight)
	factory := factorysim.Start(t, storage.Extensions()...)
	l.addHost("first")
	l.addHost("second")

	l.Step("a misspelled extension holds the install", func() {
		l.Create(bareCluster().Config(func(spec *bootstrapv1.TalosClusterConfigSpec) {
			spec.Talos.ImageFactory.URL = factory.URL
			spec.Talos.Schematic.Extensions = []string{"siderolabs/iscsi-tool"}
		}))

		var hostname machineconfigv1alpha1.Document

		l.Expect(yaml.UnmarshalStrict([]byte("{kind: HostnameConfig, hostnameConfig: {hostname: copied}}"), &hostname)).To(Succeed())
		l.Create(builder.Patch(cluster, "hostname", hostname), machineOn(builder.Hosts{HostName: "first"}, "m1"))
		l.HostIs("first", infrastructurev1.HostClaimed, infrastructurev1.WaitingForSchematicReason, "no extension siderolabs/iscsi-tool")
	})

	l.Step("the config with that schematic is not sent after the correction", func() {
		config := &bootstrapv1.TalosClusterConfig{}
		l.Patch(config, cluster, func() { config.Spec.Talos.Schematic.Extensions = storage.Extensions() })
		l.HostIs("first", infrastructurev1.HostClaimed, infrastructurev1.ConfigUnsuitableReason, "no longer has", "delete Machine m1")
	})

	l.Step("a hostname that another host has holds the install", func() {
		l.Create(machineOn(builder.Hosts{HostName: "second"}, "m2"))
		l.HostIs("second", infrastructurev1.HostClaimed, infrastructurev1.WaitingForBootstrapDataReason, "see its TalosConfig")
		l.Eventually(func(g Gomega) {
			machine := &clusterv1.Machine{}
			g.Expect(l.Client.Get(l.Ctx, l.Key("m2"), machine)).To(Succeed())
			g.Expect(scenario.Describe(machine)).To(ContainSubstring("copied is also the hostname of m1"))
		}).Should(Succeed())
		l.Steady()
		l.untouched("first", "second")
	})
}
