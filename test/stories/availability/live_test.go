// SPDX-License-Identifier: Apache-2.0

package availability_test

import (
	"bytes"
	"context"
	"net"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/phases"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/test/framework/bubble"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const (
	missingFileWebhook = `name: policy, type: Webhook, webhook: {timeout: 3s, subjectAccessReviewVersion: v1, failurePolicy: NoOpinion,
matchConditionSubjectAccessReviewVersion: v1, connectionInfo: {type: KubeConfigFile, kubeConfigFile: /var/authz/kubeconfig}}`
	unknownLevel = `name: PodSecurity, configuration: {apiVersion: pod-security.admission.config.k8s.io/v1alpha1, kind: PodSecurityConfiguration,
defaults: {enforce: strict}}`
	auditNothing = `{apiVersion: audit.k8s.io/v1, kind: Policy, rules: [{level: None, verbs: [watch]}, {level: Metadata}]}`

	legacyTalos = "v1.13.9"
)

// apiServerPatches change the API server's config, in the form of one Talos config contract.
type apiServerPatches struct{ missingFile, badAdmission, lateCrash, auditPolicy, certSANs string }

func legacyAPIServer(fields string) string {
	return "{kind: Config, config: {cluster: {apiServer: {" + fields + "}}}}"
}

var patchesByTalos = map[string]apiServerPatches{
	legacyTalos: {
		missingFile:  legacyAPIServer("authorizationConfig: [{" + missingFileWebhook + "}]"),
		badAdmission: legacyAPIServer("admissionControl: [{" + unknownLevel + "}]"),
		lateCrash:    legacyAPIServer(`extraArgs: {request-timeout: ["2m"]}`),
		auditPolicy:  legacyAPIServer("auditPolicy: " + auditNothing),
		certSANs:     legacyAPIServer("certSANs: [api.example.com]"),
	},
	bubble.TalosFirst: {
		missingFile:  "{kind: KubeAuthorizerConfig, kubeAuthorizerConfig: {" + missingFileWebhook + "}}",
		badAdmission: "{kind: KubeAdmissionControlConfig, kubeAdmissionControlConfig: {" + unknownLevel + "}}",
		lateCrash:    bubble.APIServerFlag,
		auditPolicy:  "{kind: KubeAuditPolicyConfig, kubeAuditPolicyConfig: {configuration: " + auditNothing + "}}",
		certSANs:     "{kind: KubeAPIServerConfig, kubeAPIServerConfig: {certExtraSANs: [api.example.com]}}",
	},
}

// availability is what the API servers did during a change.
type availability struct {
	// fewestServing is the smallest number that served at the same time, and stopped the number that were down at any point.
	fewestServing, stopped int

	// vipOutage is true if the holder of the virtual IP did not serve at some point.
	vipOutage bool
}

func availabilityDuring(c *bubble.Cluster, change func()) availability {
	nodes := c.Nodes("cp")
	stopped := map[*talossim.Node]bool{}
	result := availability{fewestServing: len(nodes)}
	results := make(chan availability, 1)

	ctx, stop := context.WithCancel(c.Ctx)
	defer stop()

	go func() {
		for ; ctx.Err() == nil; <-time.After(100 * time.Millisecond) {
			result.fewestServing = min(result.fewestServing, bubble.Count(nodes, (*talossim.Node).ServesAPI))

			for _, node := range nodes {
				if !node.ServesAPI() {
					stopped[node] = true
					result.vipOutage = result.vipOutage || node.HoldsVIP()
				}
			}
		}

		result.stopped = len(stopped)
		results <- result
	}()

	change()
	c.Converge()
	stop()

	return <-results
}

// At least two of three API servers must serve during any config change. A harmful patch may stop only the first node's
// server before it is taken back. A valid one restarts all three in turn.
func TestLiveChangesKeepTheAPIAvailable(t *testing.T) {
	t.Parallel()

	for version, patches := range patchesByTalos {
		t.Run(version, func(t *testing.T) {
			bubble.Shape{ControlPlanes: 3, Talos: version}.Run(t, func(c *bubble.Cluster) {
				for _, node := range c.Nodes("cp") {
					node.UseDelays(2)
					node.SetFaults(talossim.Faults{APIServerCrashesWith: "request-timeout"})
				}

				for _, harm := range []struct{ document, cause string }{
					{patches.missingFile, "/var/authz/kubeconfig: no such file or directory"},
					{patches.badAdmission, `Invalid value: "strict"`},
					{patches.lateCrash, "gave up on --request-timeout"},
				} {
					c.Expect(availabilityDuring(c, func() {
						c.TakesBack(func() { c.Patch("harm", "cp", harm.document) }, harm.cause)
						c.DeletePatch("harm")
					})).To(Equal(availability{fewestServing: 2, stopped: 1}), harm.cause)
				}

				for name, change := range map[string]func(){
					"audit policy": func() { c.Patch("audit", "cp", patches.auditPolicy) },
					"cert SANs":    func() { c.Patch("sans", "cp", patches.certSANs) },
				} {
					c.Expect(availabilityDuring(c, change)).To(Equal(availability{fewestServing: 2, stopped: 3}), name)
				}
			})
		})
	}
}

// A patch crashes the cluster's only API server, while its pod's status does not show that. Ichor must detect the crash
// anyway, undo the change within 30 s instead of waiting for try mode to end, and report the server's error.
func TestOnlyAPIServerThatCrashesIsRevertedAtOnce(t *testing.T) {
	bubble.Shape{Talos: legacyTalos}.Run(t, func(c *bubble.Cluster) {
		node := c.Node("cp1")
		node.UseDelays(1)
		node.SetFaults(talossim.Faults{PodStatusStale: true})

		c.Patch("harm", "cp", patchesByTalos[legacyTalos].badAdmission)
		c.RunUntil("the API server crashes", func() bool { return !node.ServesAPI() })

		crashed := time.Now()

		c.RunUntil("the revert begins", func() bool { return !strings.Contains(string(node.ActiveConfig()), "enforce: strict") })
		c.Expect(time.Since(crashed)).To(BeNumerically("<", 30*time.Second))
		c.Stops("kube-apiserver keeps exiting", `Invalid value: "strict"`)
		c.DeletePatch("harm")
	})
}

// The change takes down the only API server, so the next manager must undo it without the workload cluster's Kubernetes API.
func TestLiveChangeIsUndoneAfterAManagerRestart(t *testing.T) {
	bubble.Shape{Talos: legacyTalos}.Run(t, func(c *bubble.Cluster) {
		node := c.Node("cp1")

		// After a boot from disk, Talos does not report the persistent config.
		bubble.Must(node.Crash(c.Ctx))
		c.Converge()
		node.UseDelays(2)

		c.TakesBack(func() {
			c.Patch("harm", "cp", patchesByTalos[legacyTalos].missingFile)
			c.RunUntil("the API server is down", func() bool { return !node.ServesAPI() })
			c.RestartManagerAfter(bubble.Tick)
		}, "/var/authz/kubeconfig")
		c.Expect(c.Audit.Transcript()).To(MatchRegexp(`(?s)Apply STAGED.*Apply TRY.*Apply NO_REBOOT`))
		c.DeletePatch("harm")
	})
}

// Each of four harmful patches for both workers must be undone and reported with its cause, which is its key. All four
// operations must be on w1, so w2 never gets one.
func TestHarmToAWorkerIsUndoneOnTheFirstNode(t *testing.T) {
	bubble.TwoWorkers.Run(t, func(c *bubble.Cluster) {
		for _, node := range c.Nodes("w") {
			node.SetFaults(talossim.Faults{DeadServer: "192.0.2.53"})
		}

		for cause, document := range map[string]string{
			`unknown policy: "fastest"`:             "{kind: KubeletConfig, kubeletConfig: {config: {cpuManagerPolicy: fastest}}}",
			"sysctl vm.overcommit_memory is 2":      `{kind: SysctlConfig, sysctlConfig: {params: {vm.overcommit_memory: "2"}}}`,
			"no DNS server responds":                "{kind: ResolverConfig, resolverConfig: {nameservers: [{address: 192.0.2.53}]}}",
			"matches the kubelet's node IP subnets": "{kind: KubeNodeConfig, kubeNodeConfig: {nodeIP: {validSubnets: [10.50.0.0/24]}}}",
		} {
			c.TakesBack(func() { c.Patch("harm", "w", document) }, cause)
			c.DeletePatch("harm")
			c.Converge()
		}

		c.Expect(c.Order()).To(HaveExactElements("w1", "w1", "w1", "w1"))
	})
}

// Before a change, Ichor saves the node's config in a Secret, for a take-back. The Machine must own that Secret, so
// that it is moved and deleted with the Machine.
func TestLastGoodConfigBelongsToItsMachine(t *testing.T) {
	bubble.OneWorker.Run(t, func(c *bubble.Cluster) {
		before := c.Node("w1").Config()
		c.Patch("sysctl", "w", bubble.Sysctl)
		c.Converge()

		kept := bubble.Get(c, "w1-last-good-config", &corev1.Secret{})
		c.Expect(bytes.Equal(kept.Data["value"], before)).To(BeTrue())
		c.Expect(kept.OwnerReferences).To(ConsistOf(HaveField("UID", c.Machine("w1").UID)))
	})
}

func TestRegistryPasswordNeedsARebootOnOlderTalos(t *testing.T) {
	bubble.Shape{Workers: 1, Talos: legacyTalos}.Run(t, func(c *bubble.Cluster) {
		const password = "Zq8vN2xL7wK4pT9m"

		c.Create(&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "registry"}, Data: map[string][]byte{"password": []byte(password)}})
		bubble.Edit(c, bubble.ClusterName, &bootstrapv1.TalosClusterConfig{}, func(config *bootstrapv1.TalosClusterConfig) {
			config.Spec.Registries = []bootstrapv1.Registry{{Host: "registry.example.com", Username: "robot", AuthSecretRef: &corev1.LocalObjectReference{Name: "registry"}}}
		})
		c.Converge()

		c.Expect(bubble.Count(c.Nodes(""), bubble.Runs(password))).To(Equal(2))
		c.Expect(c.Nodes("")).To(HaveEach(HaveField("Boots()", 2)))
	})
}

// probeAsTheCLI requires that Ichor's own client can open a new connection to every node.
func probeAsTheCLI(c *bubble.Cluster) {
	pool := talos.NewPool(talos.Options{Dial: func(ctx context.Context, address string) (net.Conn, error) {
		return c.Network.DialContext(ctx, "tcp", address)
	}})
	defer pool.Close()

	nodes := nodeopstest.Must(analysis.ConnectNodes(c.Ctx, c.API, pool, bubble.Get(c, bubble.ClusterName, &clusterv1.Cluster{})))

	for _, node := range c.Nodes("") {
		c.Expect(nodes.Probe(c.Ctx, node.Name())).Error().NotTo(HaveOccurred(), node.Name())
	}
}

// The manager is killed whenever the bundle or a node's config changes. At each of these points the talosconfig and the
// CLI must still reach the nodes. The rotation must pass through all three phases without a reboot.
func TestCARotationSurvivesARestartAfterEachChange(t *testing.T) {
	bubble.Shape{ControlPlanes: 3, Workers: 1}.Run(t, func(c *bubble.Cluster) {
		bundle := func() *corev1.Secret { return bubble.Get(c, secrets.BundleName(bubble.ClusterName), &corev1.Secret{}) }
		progress := func() string {
			parts := []string{bundle().ResourceVersion}
			for _, node := range c.Nodes("") {
				parts = append(parts, string(node.ActiveConfig()), string(node.Config()))
			}

			return nodeops.Digest(parts...)
		}

		keeper := c.Keeper()
		c.EachTick(func() { nodeopstest.Must(keeper.Keep(c.Ctx, bubble.Get(c, bubble.ClusterName, &clusterv1.Cluster{}))) })
		c.EditControlPlane(func(tcp *controlplanev1.TalosControlPlane) {
			tcp.Spec.Rotate.TalosCA = "first"
		})

		var seen []phases.Phase

		for bundle().Annotations[controlplanev1.RotatedTalosCAAnnotation] != "first" {
			before := progress()
			c.RunUntil("the rotation advances", func() bool { return progress() != before })
			c.KillManager()

			seen = append(seen, nodeopstest.Must(secrets.RotationOf(bundle())).Phase)

			c.Expect(c.CallWithTalosconfig()).To(Succeed())
			probeAsTheCLI(c)
			c.StartManager()
		}

		c.Expect(seen).To(ContainElements(phases.Accept, phases.Issue, phases.Drop))
		c.Expect(c.Nodes("")).To(HaveEach(HaveField("Boots()", 1)))
	})
}
