// SPDX-License-Identifier: Apache-2.0

//go:build e2e

// Package upgrade_test upgrades Ichor itself with clusterctl while a cluster is running.
package upgrade_test

import (
	"bytes"
	"errors"
	"flag"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"sigs.k8s.io/cluster-api/util/conditions"
	ctrl "sigs.k8s.io/controller-runtime"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/consents"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/harness"
	"github.com/maesh-dev/ichor/test/tools"
)

var from = flag.String("from", "0cd6985,be2f60d,8162c0b,8af1c494,fbea7bf1,b5fc598b,f2971f8e,aa23a1e4,8032a5a9,9a1edbb7", "Comma-separated Git revisions of Ichor to upgrade from")

const newerTalos = "v1.14.2"

// For each earlier revision, the test creates a cluster with that release and upgrades the providers. The upgrade must
// not replace, reboot or reconfigure a node, and the new release must then roll out a patch without a reboot.
func TestProviderUpgradeLeavesNodesUnchangedAndResumesNodeOperations(t *testing.T) {
	ctrl.SetLogger(harness.NewLogger(io.Discard))

	for revision := range strings.SplitSeq(*from, ",") {
		t.Run(revision, func(t *testing.T) {
			c := newCluster(t, checkout(t, revision))
			c.createEmptyPool()

			ruleIsNewer := !c.recordsKnownRules()

			// Choose the scenario by whether the old release supports node operations. If it does, it has enabled them on the
			// cluster that it just created.
			if c.controlPlane(c).NodeOperationsEnabled() {
				upgradeDuringAnOperation(c)
			} else {
				upgradeWithPendingChanges(c)
			}

			// The cluster has no storageChecks, and the standby hook makes each deletion wait for a search for data.
			c.Eventually(c.machines).Should(HaveEach(HaveField("Annotations", HaveKeyWithValue(controlplanev1.StoragePreDrainHookAnnotation, "standby"))))

			t.Log("Change the config of all nodes with the new release")

			before := c.nodes(c)
			c.createPatch("after", "vm.swappiness")
			c.awaitPatch("vm.swappiness")

			for name, node := range c.nodes(c) {
				c.Expect(node).To(And(HaveField("Machine", before[name].Machine), HaveField("BootID", before[name].BootID)), name)
			}

			if ruleIsNewer {
				t.Log("Scale up the pool whose patch a newer rule rejects")
				c.scaleUpEmptyPool()
			}
		})
	}
}

// upgradeWithPendingChanges upgrades from a release without node operations. That release accepts changes without
// acting on them, and the new one must not act either until it is activated.
func upgradeWithPendingChanges(c *cluster) {
	before := c.nodes(c)

	c.patch(&bootstrapv1.TalosClusterConfig{}, clusterName, `{"spec":{"talos":{"version":%q}}}`, newerTalos)
	c.createPatch("pending", "vm.max_map_count")
	c.upgradeIchor()

	c.Eventually(func(g Gomega) string {
		return conditions.GetMessage(c.controlPlane(g), controlplanev1.NodeOperationsCondition)
	}).Should(ContainSubstring("clusterctl ichor enable-operations"), "the new manager reports how to activate the pending upgrade")
	c.Consistently(c.nodes, 30*time.Second, 2*time.Second).Should(Equal(before))

	c.t.Log("Cancel the Talos upgrade, and activate node operations")
	c.patch(&bootstrapv1.TalosClusterConfig{}, clusterName, `{"spec":{"talos":{"version":%q}}}`, builder.TalosVersion)
	c.Eventually(c.plan).Should(HaveField("Nodes", HaveEach(HaveField("Target.Version", builder.TalosVersion))))
	c.annotate(&controlplanev1.TalosControlPlane{}, controlPlaneName, controlplanev1.NodeOperationsAnnotation, controlplanev1.NodeOperationsEnabledValue)
	c.awaitPatch("vm.max_map_count")
}

// upgradeDuringAnOperation upgrades from a release with node operations, which stay active throughout. The new release
// must not repeat the operations that the old one finished, and must finish the one that it left running, and
// the reboot that it left pending.
func upgradeDuringAnOperation(c *cluster) {
	workers := c.workers()
	rebooted, upgrading := workers[0], workers[1]

	c.t.Log("Change the config of all nodes and reboot a worker with the old release")
	c.createPatch("before", "vm.max_map_count")
	c.awaitPatch("vm.max_map_count")

	firstBoot := c.nodes(c)[rebooted.Name].BootID
	c.annotate(rebooted, rebooted.Name, controlplanev1.RebootAnnotation, "once")
	c.Eventually(c.nodes).Should(HaveKeyWithValue(rebooted.Name, HaveField("BootID", Not(Equal(firstBoot)))))
	c.awaitIdle()

	c.t.Log("Upgrade Talos on the other worker, which stays unready after its reboot")
	c.setNeverReady(upgrading, ":"+newerTalos)
	c.patch(upgrading, upgrading.Name, `{"metadata":{"labels":{"pool":"newer"}}}`)

	config := &bootstrapv1.TalosClusterConfig{}
	c.patch(config, clusterName, `{"spec":{"talos":{"pools":[{"name":"newer","machineSelector":{"matchLabels":{"pool":"newer"}},"version":%q}]}}}`, newerTalos)

	operation := func(g Gomega) nodeops.State { return c.operationState(g, upgrading.Name) }
	c.Eventually(operation).Should(HaveField("Record.Step", nodeops.StepVerify))

	id := operation(c).Record.ID
	holdsTheLease := HaveKeyWithValue(upgrading.Name, HaveField("Operation", id))
	c.Expect(c.lease(c)).To(holdsTheLease)

	c.t.Log("Request another reboot, which waits for the upgrade, and store a consent")
	c.annotate(rebooted, rebooted.Name, controlplanev1.RebootAnnotation, "again")
	c.annotate(upgrading, upgrading.Name, controlplanev1.EraseVolumesAnnotation, "a-volume")

	var before map[string]node

	c.Eventually(func(g Gomega) { before = c.nodes(g) }).Should(Succeed())
	c.upgradeIchor()
	c.Consistently(c.nodes, 30*time.Second, 2*time.Second).Should(Equal(before))
	c.Expect(operation(c).Record).To(And(HaveField("ID", id), HaveField("Step", nodeops.StepVerify)))
	c.Expect(c.lease(c)).To(holdsTheLease)

	c.Eventually(c.machines).Should(HaveEach(HaveField("Annotations", Not(HaveKey(BeElementOf(controlplanev1.RebootAnnotation, controlplanev1.EraseVolumesAnnotation))))))
	c.get(c, upgrading, upgrading.Name)
	c.Expect(consents.Read(upgrading.Annotations).Subjects(consents.EraseVolumes)).To(ConsistOf("a-volume"))

	c.t.Log("Let the worker become ready")
	c.setNeverReady(upgrading, "")
	c.awaitIdle()
	c.Expect(operation(c)).To(And(HaveField("History.LastOperation", id), HaveField("History.LastUpgrade", Not(BeEmpty()))))
	c.Expect(c.plan(c).Nodes).To(ContainElement(And(HaveField("Machine", upgrading.Name), HaveField("Current.Version", newerTalos))))

	after := c.nodes(c)
	c.Expect(after[rebooted.Name].BootID).NotTo(Equal(before[rebooted.Name].BootID), "the pending reboot is carried out")

	expected := before[rebooted.Name]
	expected.BootID = after[rebooted.Name].BootID
	before[rebooted.Name] = expected
	c.Expect(after).To(Equal(before), "the new release finds nothing else to do")
}

// checkout extracts a Git revision of Ichor and returns its directory. The path is always the same, so that Go's build
// cache can be reused.
func checkout(t *testing.T, revision string) string {
	t.Helper()

	g := NewWithT(t)
	root, err := tools.RepositoryRoot()
	g.Expect(err).NotTo(HaveOccurred())

	dir := filepath.Join(root, "_artifacts", "upgrade-from")
	g.Expect(errors.Join(os.RemoveAll(dir), os.MkdirAll(dir, 0o755))).To(Succeed())
	t.Cleanup(func() { g.Expect(os.RemoveAll(dir)).To(Succeed()) })

	archive, err := exec.CommandContext(t.Context(), "git", "-C", root, "archive", revision).Output()
	g.Expect(err).NotTo(HaveOccurred(), "revision %s is not in this clone: fetch the history or set -from", revision)

	extract := exec.CommandContext(t.Context(), "tar", "-x", "-C", dir)
	extract.Stdin = bytes.NewReader(archive)
	g.Expect(extract.Run()).To(Succeed())

	return dir
}
