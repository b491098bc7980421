// SPDX-License-Identifier: Apache-2.0

package hosts_test

import (
	"path/filepath"
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/test/framework/site"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// An adopted cluster runs Talos 1.14 with configs that were generated for 1.11. modernize rewrites its manifests to use
// the documents of 1.14. Applying them must bring those documents to both nodes, keep their hostnames and mounts, and
// reboot neither.
func TestAnAdoptedClusterMovesToTheDocumentsWithoutAReboot(t *testing.T) {
	t.Parallel()

	// Syncing Talos' manifests needs server-side apply.
	r := newRunning(t, infrav1.FidelityFull, "v1.14.0", 11, 1, 1)
	r.writeManifests()
	r.takeOver(1)

	output, exit := site.CLI("modernize", "-f", r.folder, "-f", r.secrets, "--write")
	r.Expect(exit).To(BeZero(), output)

	files, err := filepath.Glob(filepath.Join(r.folder, "host-*.yaml"))
	r.Expect(err).NotTo(HaveOccurred())

	for _, file := range append(files, filepath.Join(r.folder, "cluster.yaml")) {
		r.Apply(file)
	}

	r.enableNodeOperations()

	// The worker keeps machine.kubelet for its extraMounts.
	for name, kind := range map[string]string{"c-cp-1": "KubeAPIServerConfig", firstWorker: "KubePrismConfig"} {
		r.Eventually(func() string { return string(r.nodes[name].ActiveConfig()) }).Should(And(
			ContainSubstring("kind: "+kind), ContainSubstring("kind: HostnameConfig"), ContainSubstring("hostname: "+name)))
	}

	r.UpToDate(len(r.nodes))
	r.Expect(string(r.nodes[firstWorker].ActiveConfig())).To(ContainSubstring("/var/lib/longhorn"))

	for _, node := range r.nodes {
		r.Expect(node.Boots()).To(Equal(1))
	}
}
