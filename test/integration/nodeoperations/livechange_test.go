// SPDX-License-Identifier: Apache-2.0

package nodeoperations_test

import (
	"bytes"
	"fmt"
	"sync"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/nodeops"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/installation"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const (
	missingFileWebhook = `name: policy, type: Webhook, webhook: {timeout: 3s, subjectAccessReviewVersion: v1, failurePolicy: NoOpinion,
matchConditionSubjectAccessReviewVersion: v1, connectionInfo: {type: KubeConfigFile, kubeConfigFile: /var/authz/kubeconfig}}`
	unknownLevel = `name: PodSecurity, configuration: {apiVersion: pod-security.admission.config.k8s.io/v1alpha1, kind: PodSecurityConfiguration,
defaults: {enforce: strict}}`
	auditNothing = `{apiVersion: audit.k8s.io/v1, kind: Policy, rules: [{level: None, verbs: [watch]}, {level: Metadata}]}`
)

// apiServerPatches holds the patches with which the test changes the API server's config, written for one Talos config contract.
type apiServerPatches struct{ missingFile, badAdmission, lateCrash, auditPolicy, certSANs string }

func legacyAPIServer(fields string) string {
	return "{kind: Config, config: {cluster: {apiServer: {" + fields + "}}}}"
}

var patchesByTalos = map[string]apiServerPatches{
	talos113: {
		missingFile:  legacyAPIServer("authorizationConfig: [{" + missingFileWebhook + "}]"),
		badAdmission: legacyAPIServer("admissionControl: [{" + unknownLevel + "}]"),
		lateCrash:    legacyAPIServer(`extraArgs: {request-timeout: ["2m"]}`),
		auditPolicy:  legacyAPIServer("auditPolicy: " + auditNothing),
		certSANs:     legacyAPIServer("certSANs: [api.example.com]"),
	},
	talos114: {
		missingFile:  "{kind: KubeAuthorizerConfig, kubeAuthorizerConfig: {" + missingFileWebhook + "}}",
		badAdmission: "{kind: KubeAdmissionControlConfig, kubeAdmissionControlConfig: {" + unknownLevel + "}}",
		lateCrash:    `{kind: KubeAPIServerConfig, kubeAPIServerConfig: {extraArgs: {request-timeout: ["2m"]}}}`,
		auditPolicy:  "{kind: KubeAuditPolicyConfig, kubeAuditPolicyConfig: {configuration: " + auditNothing + "}}",
		certSANs:     "{kind: KubeAPIServerConfig, kubeAPIServerConfig: {certExtraSANs: [api.example.com]}}",
	},
}

// patchRole creates a patch for a role and overrides Ichor's validation of component configs, to simulate an error that the validation
// misses.
func (c *cluster) patchRole(role bootstrapv1.MachineRole, name, document string) {
	c.Create(c.patch(name, document).Role(role).With(func(patch *bootstrapv1.TalosConfigPatch) {
		metav1.SetMetaDataAnnotation(&patch.ObjectMeta, bootstrapv1.AllowAnnotation, "component-config")
	}))
}

func (c *cluster) patchControlPlane(name, document string) {
	c.patchRole(bootstrapv1.MachineRoleControlPlane, name, document)
}

func (c *cluster) useRealDelays() {
	for _, name := range c.controlPlanes {
		c.Node(name).UseDelays(installation.Speedup)
		c.Node(name).SetFaults(talossim.Faults{APIServerCrashesWith: "request-timeout"})
	}
}

// availability samples which API servers are serving during a config change.
type availability struct {
	// fewestServing is the smallest number of API servers that were serving at the same time. stopped is the number of API servers that
	// were down at any point.
	fewestServing, stopped int

	// vipOutages counts the samples in which the holder of the virtual IP did not serve.
	vipOutages int
}

func (c *cluster) availabilityDuring(change func()) availability {
	c.t.Helper()

	var nodes []*talossim.Node
	for _, name := range c.controlPlanes {
		nodes = append(nodes, c.Node(name))
	}

	result, stopped := availability{fewestServing: len(nodes)}, map[*talossim.Node]bool{}
	sample := func() {
		serving := 0

		for _, node := range nodes {
			if node.ServesAPI() {
				serving++

				continue
			}

			stopped[node] = true

			if node.HoldsVIP() {
				result.vipOutages++
			}
		}

		result.fewestServing, result.stopped = min(result.fewestServing, serving), len(stopped)
	}

	var sampler sync.WaitGroup

	done := make(chan struct{})

	sampler.Go(func() {
		for {
			select {
			case <-done:
				return
			case <-time.After(20 * time.Millisecond):
				sample()
			}
		}
	})

	func() {
		defer close(done)

		change()
	}()
	sampler.Wait()

	return result
}

// undone waits until Ichor reports that it undid the named patch, with a message that contains quoted. It then checks that every
// control-plane node serves the Kubernetes API.
func (c *cluster) undone(patch, quoted string) {
	c.t.Helper()
	c.reports(controlplanev1.OperationFailedReason, "undid the change", quoted, "The rollout is stopped")
	c.AwaitCondition(&bootstrapv1.TalosConfigPatch{}, patch, bootstrapv1.TalosConfigPatchReadyCondition, metav1.ConditionFalse, quoted)
	c.applied(patch, 0)

	for _, name := range c.controlPlanes {
		c.Expect(c.Node(name).ServesAPI()).To(BeTrue(), name)
	}
}

func TestLiveChangesKeepTheAPIAvailable(t *testing.T) {
	t.Parallel()

	for talos, patches := range patchesByTalos {
		t.Run(talos, func(t *testing.T) {
			c := parallel(t, shape{controlPlanes: 3, talos: talos})

			// The in-memory Kubernetes API cannot accept kube-proxy's manifest, so skip that stage of the upgrade.
			c.setConfig(func(spec *bootstrapv1.TalosClusterConfigSpec) { spec.Network.KubeProxy = bootstrapv1.Disabled })
			c.patchControlPlane("vip", `{kind: Layer2VIPConfig, layer2VIPConfig: {name: 192.0.2.100, link: eth0}}`)
			c.applied("vip", 3)
			c.upToDate()
			c.useRealDelays()
			c.changes()

			c.rejectsHarmfulChange("missing-file", patches.missingFile, "/var/authz/kubeconfig: no such file or directory")
			c.rejectsHarmfulChange("bad-admission", patches.badAdmission, `Invalid value: "strict"`)
			c.rejectsHarmfulChange("late-crash", patches.lateCrash, "gave up on --request-timeout")

			for name, document := range map[string]string{"audit-policy": patches.auditPolicy, "cert-sans": patches.certSANs} {
				c.Expect(c.availabilityDuring(func() {
					c.patchControlPlane(name, document)
					c.applied(name, 3)
					c.upToDate()
				})).To(Equal(availability{fewestServing: 2, stopped: 3}), name)
			}

			c.Expect(c.availabilityDuring(c.upgradeKubernetes)).To(Equal(availability{fewestServing: 2, stopped: 3}), "Kubernetes upgrade")
		})
	}
}

func (c *cluster) rejectsHarmfulChange(name, document, quoted string) {
	c.t.Helper()
	c.Expect(c.availabilityDuring(func() {
		c.patchControlPlane(name, document)
		c.undone(name, quoted)
		c.Delete(&bootstrapv1.TalosConfigPatch{}, name)
		c.upToDate()
	})).To(Equal(availability{fewestServing: 2, stopped: 1}), name)
	c.Expect(c.changes()).To(HaveExactElements(HaveSuffix(" TRY"), HaveSuffix(" NO_REBOOT")), name)
}

// upgradeKubernetes runs an upgrade through all static pods and the first kubelet. The manifests that follow need a full-fidelity API server.
func (c *cluster) upgradeKubernetes() {
	tcp := &controlplanev1.TalosControlPlane{}
	c.Patch(tcp, "cp", func() {
		tcp.Spec.Version, tcp.Spec.Rollout.Strategy.Type = nextKubernetes, controlplanev1.InPlaceRollout
	})

	for _, component := range []string{"kube-apiserver", "kube-controller-manager", "kube-scheduler"} {
		for _, name := range c.controlPlanes {
			c.eventually(func(g Gomega) {
				g.Expect(bytes.Contains(c.Node(name).Config(), []byte(component+":"+nextKubernetes))).To(BeTrue(), "%s on %s", component, name)
			})
		}
	}

	c.reports(controlplanev1.PlanOperationRunningReason, "upgrade kubelet", "step SyncManifests")
}

// The change takes down the only API server, so Ichor must undo it without the workload cluster's Kubernetes API.
func TestLiveChangeIsUndoneAfterAManagerRestart(t *testing.T) {
	c := newCluster(t, shape{})
	name := c.controlPlanes[0]

	// Reboot the node, because after a boot from disk Talos does not report the persistent config.
	c.Expect(c.Node(name).Crash(c.Ctx)).To(Succeed())
	c.Eventually(c.Node(name).State).Should(Equal(talossim.NodeReady))
	c.useRealDelays()

	c.patchControlPlane("missing-file", patchesByTalos[talos113].missingFile)
	c.Eventually(c.Node(name).ServesAPI).WithPolling(10 * time.Millisecond).Should(BeFalse())
	c.Expect(suite.StopControlPlane()).To(Succeed())
	c.Expect(nodeops.StateOf(c.machine(name))).To(HaveField("Record.Step", nodeops.StepTry))
	c.Restart(installation.ControlPlane)

	c.undone("missing-file", "/var/authz/kubeconfig")
	c.Expect(c.changes()).To(Equal(each(c.controlPlanes, "STAGED", "TRY", "NO_REBOOT")))
}

func TestLiveChangeRepairsANodeThatNeverJoined(t *testing.T) {
	t.Parallel()

	const quoted = `service kubelet is failing: failed to run Kubelet: unknown policy: "fastest"`

	for talos, format := range map[string]string{
		talos113: "{kind: Config, config: {machine: {kubelet: {extraConfig: {cpuManagerPolicy: %s}}}}}",
		talos114: "{kind: KubeletConfig, kubeletConfig: {config: {cpuManagerPolicy: %s}}}",
	} {
		t.Run(talos, func(t *testing.T) {
			t.Parallel()

			c := &cluster{Scenario: suite.New(t), t: t}
			correct := func(name string) {
				patch := &bootstrapv1.TalosConfigPatch{}
				corrected := c.patch(name, fmt.Sprintf(format, "none")).Objects()[0].(*bootstrapv1.TalosConfigPatch)
				c.Patch(patch, name, func() { patch.Spec.Documents = corrected.Spec.Documents })
			}

			c.patchControlPlane("control-plane", fmt.Sprintf(format, "fastest"))
			c.patchRole(bootstrapv1.MachineRoleWorker, "workers", fmt.Sprintf(format, "fastest"))

			s := create(c.Scenario, shape{workers: 1, talos: talos})

			c.Plans(controlplanev1.PlanWaitingForAPIServerReason, quoted)
			correct("control-plane")
			c.Settled(1)

			c.eventually(func(g Gomega) {
				g.Expect(c.plan().Nodes).To(ContainElement(HaveField("Message", ContainSubstring(quoted))))
			})
			correct("workers")
			c.AwaitCondition(&clusterv1.Machine{}, "w1", clusterv1.MachineNodeReadyCondition, metav1.ConditionTrue)

			await(t, c.Scenario, s).Expect(c.Node("w1").Boots()).To(Equal(1))
		})
	}
}

func TestLiveChangeThatBreaksAKubeletIsUndone(t *testing.T) {
	c := parallel(t, shape{workers: 2, talos: talos114})
	c.first("w1")

	c.Create(builder.Patch(scenario.Cluster, "sysctl", builder.Sysctl("vm.max_map_count", "262145")))
	c.applied("sysctl", 3)
	c.upToDate()
	c.changes()

	c.patchRole(bootstrapv1.MachineRoleWorker, "kubelet", "{kind: KubeletConfig, kubeletConfig: {config: {cpuManagerPolicy: fastest}}}")
	c.undone("kubelet", `unknown policy: "fastest"`)
	c.AwaitCondition(&bootstrapv1.TalosConfigPatch{}, "sysctl", bootstrapv1.TalosConfigPatchReadyCondition, metav1.ConditionTrue)
	c.Expect(c.changes()).To(Equal([]string{"w1 TRY", "w1 NO_REBOOT"}))
}
