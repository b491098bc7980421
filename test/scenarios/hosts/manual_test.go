// SPDX-License-Identifier: Apache-2.0

package hosts_test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/golden"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/site"
	"github.com/maesh-dev/ichor/test/sim/factorysim"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/longhornsim/model"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const (
	kindPages = "../../../docs/kinds"

	// The pages use these names and addresses.
	exampleCluster  = "my-cluster"
	exampleEndpoint = "192.0.2.10"
	exampleHost     = "host-1"
	exampleAddress  = "192.0.2.21"
)

var (
	exampleBlock = regexp.MustCompile("(?s)## Example\n.*?```yaml\n(.*?)```")
	statusBlock  = regexp.MustCompile("(?s)```yaml\nstatus:\n.*?```")

	// omittedFields matches what the pages leave out of a status: a whole line, or the start of a list item.
	omittedFields = regexp.MustCompile(`(?m)^ +(since|observedGeneration|watchedUntil|leaderLease): .*\n|(\w+Time: .*|\w*[gG]eneration: .*|message: "")\n +`)
	// randomValues matches the fields whose values differ between runs.
	randomValues = regexp.MustCompile(`(renderedHash|systemUUID|hardwareAddress|settingsRevision|healthySince): .*`)
	clusterName  = regexp.MustCompile(`\b` + cluster + `\b`)
)

// The test creates a cluster from the example manifests in docs/kinds. Each object's real status, with generated names
// replaced, must equal the status block on its page. With -update, the test writes the statuses into the pages.
func TestExamplesOfTheKindsReachTheStatusesThatTheirPagesShow(t *testing.T) {
	t.Parallel()

	l := newLab(t, infrav1.FidelityInMemory)
	worker := l.createExampleCluster()

	longhorn := l.StartLonghorn(map[string]string{model.SettingCreateDefaultDiskLabeled: "true"}, worker)
	t.Cleanup(func() { l.Expect(longhorn.Stop()).To(Succeed()) })

	l.AwaitCondition(&bootstrapv1.TalosStorage{}, "longhorn", bootstrapv1.DisksReadyCondition, metav1.ConditionTrue)
	l.Available()
	l.Steady()

	toExample := strings.NewReplacer(worker, cluster+"-workers-abcde", l.Host(exampleHost).Spec.Address, exampleAddress, l.Namespace, "default")

	for page, object := range map[string]client.Object{
		"talosclusterconfig.md": scenario.Get(l, cluster, &bootstrapv1.TalosClusterConfig{}),
		"talosconfig.md":        scenario.Get(l, worker, &bootstrapv1.TalosConfig{}),
		"talosconfigpatch.md":   scenario.Get(l, "map-count", &bootstrapv1.TalosConfigPatch{}),
		"taloscontrolplane.md":  scenario.Get(l, cluster+"-control-plane", &controlplanev1.TalosControlPlane{}),
		"taloshost.md":          l.Host(exampleHost),
		"talosstorage.md":       scenario.Get(l, "longhorn", &bootstrapv1.TalosStorage{}),
	} {
		t.Run(page, func(t *testing.T) {
			g := NewWithT(t)

			status := clusterName.ReplaceAllString(toExample.Replace(statusOf(g, object)), exampleCluster)
			path := filepath.Join(kindPages, page)
			content := readFile(g, path)

			g.Expect(statusBlock.FindAllString(content, -1)).To(HaveLen(1))
			golden.Compare(t, path, statusBlock.ReplaceAllLiteralString(content, "```yaml\n"+status+"```"))
		})
	}
}

// createExampleCluster validates and applies the example of each page, and returns the name of the worker's Machine.
func (l *lab) createExampleCluster() string {
	boot := func(name string) string {
		disks := []talossim.Disk{systemDisk, {Name: "nvme1n1", Size: 500 << 30, Transport: "nvme", Serial: "D1"}}

		return l.Boot(talossim.NodeOptions{Name: name, Image: "ghcr.io/siderolabs/installer:v1.14.7", Disks: disks}).Address()
	}

	for _, name := range []string{"cp-1", "cp-2", "cp-3"} {
		l.Create(builder.These{builder.Host(name, boot(name))})
	}

	pages, err := filepath.Glob(filepath.Join(kindPages, "*.md"))
	l.Expect(err).NotTo(HaveOccurred())

	var manifests []string

	// Only Ichor creates TalosNodes.
	for _, page := range slices.DeleteFunc(pages, func(page string) bool { return filepath.Base(page) == "talosnode.md" }) {
		example := exampleBlock.FindStringSubmatch(readFile(l, page))
		l.Expect(example).NotTo(BeNil(), "%s has no example", page)

		manifests = append(manifests, example[1])
	}

	// The Cluster comes last, so that all settings exist before the first Machine.
	manifests = append(manifests, readFile(l, "testdata/manual-cluster.yaml"))

	toLab := strings.NewReplacer(
		exampleCluster, cluster,
		exampleEndpoint, l.endpoint,
		exampleAddress, boot(exampleHost),
		"  talos:\n", "  talos:\n    imageFactory: {url: '"+factorysim.Start(l.T, storage.Extensions()...).URL+"'}\n",
	)
	file := filepath.Join(l.T.TempDir(), "cluster.yaml")
	l.Expect(os.WriteFile(file, []byte(toLab.Replace(strings.Join(manifests, "---\n"))), 0o600)).To(Succeed())

	output, exit := site.CLI("validate", "--strict", "-f", file)
	l.Expect(exit).To(BeZero(), output)

	l.Apply(file)
	l.Settled(3)
	l.UpToDate(4)

	return l.MachineOn(exampleHost)
}

// statusOf returns the status of an object as YAML, without what differs between runs.
func statusOf(g Gomega, object client.Object) string {
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(object)
	g.Expect(err).NotTo(HaveOccurred())

	status, err := yaml.Marshal(map[string]any{"status": fields["status"]})
	g.Expect(err).NotTo(HaveOccurred())

	return randomValues.ReplaceAllString(omittedFields.ReplaceAllString(string(status), ""), "$1: ...")
}

func readFile(g Gomega, path string) string {
	content, err := os.ReadFile(path)
	g.Expect(err).NotTo(HaveOccurred())

	return string(content)
}
