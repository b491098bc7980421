// SPDX-License-Identifier: Apache-2.0

package e2e

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/maesh-dev/ichor/test/framework/clusterctl"
	"github.com/maesh-dev/ichor/test/framework/tier"
	"github.com/maesh-dev/ichor/test/sim/pods"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

func TestQuickStart(t *testing.T) {
	ctrllog.SetLogger(GinkgoLogr)
	RegisterFailHandler(Fail)
	RunSpecs(t, "Quick start")
}

func quickStart(heading string) []string { return codeBlocks("docs/quick-start.md", heading, "sh") }

// The commands come from the page. Only its example addresses are replaced.
var _ = Describe("The quick start", Ordered, func() {
	var (
		home       *clusterctl.World
		user       shell
		versions   string
		addresses  []string
		unconfined error
	)

	follow := func(heading string) string {
		return user.run(versions, strings.NewReplacer(addresses...).Replace(strings.Join(quickStart(heading), "")))
	}
	eventually := func(command string) AsyncAssertion {
		return Eventually(func() string { return user.run(command) }, 2*time.Minute, time.Second)
	}
	isAllGreen := func() {
		const green, redOrYellow = `\x1b\[32m`, `\x1b\[3[13]m`

		eventually("clusterctl describe cluster my-cluster --color --echo --grouping=false").Should(And(
			MatchRegexp(`Cluster.*`+green+`True.*Available`), MatchRegexp(`TalosHostCluster.*`+green+`True`), Not(MatchRegexp(redOrYellow))))
	}

	BeforeAll(func() {
		ctx := context.Background()

		unconfined = pods.CanConfine(ctx)
		home = must(clusterctl.Start(ctx, clusterctl.Options{FastRetry: !tier.Long(), Confined: unconfined == nil}))
		DeferCleanup(home.Stop)

		user, versions = newShell(ctx, home), quickStart("Choose versions and sizes")[0]

		network := talossim.ForTest(GinkgoTB(), talossim.Options{Full: true})
		endpoint, _ := must(network.NewEndpoint("6443")).Address()
		addresses = []string{"192.0.2.10", endpoint}

		for i, example := range []string{"192.0.2.11", "192.0.2.21", "192.0.2.22"} {
			node := must(network.Start(ctx, talossim.NodeOptions{
				Name: fmt.Sprint("host-", i+1), Blank: true, Metal: true, Disks: []talossim.Disk{{Name: "sda", Size: 100 << 30, Transport: "sata"}},
				Image: "ghcr.io/siderolabs/installer:" + user.run(versions, "printf $TALOS_VERSION"),
			}, nil))
			addresses = append(addresses, example, node.Address())
		}
	})

	JustAfterEach(func() {
		if CurrentSpecReport().Failed() && home != nil {
			Expect(home.ShowLogs(GinkgoWriter)).To(Succeed())
		}
	})

	It("installs the providers and the runtime extension", func() {
		follow("Install the providers")
		user.run("kubectl wait extensionconfig ichor --for=condition=Discovered --timeout=5m")
	})

	It("creates an Available cluster", func() {
		follow("Describe the cluster")
		GinkgoWriter.Print(follow("Create the cluster"))
		isAllGreen()
		Expect(strings.Count(follow("Use the cluster"), " Ready ")).To(Equal(2))
	})

	It("scales the workers", func() {
		follow("Scale the cluster")
		isAllGreen()
		Expect(strings.Count(follow("Use the cluster"), " Ready ")).To(Equal(3))
	})

	It("keeps the TalosHostCluster, although the manifests lack it", func() {
		user.run("kubectl delete taloshostcluster my-cluster", "kubectl apply -f my-cluster.yaml --server-side --force-conflicts --dry-run=server")
		isAllGreen()
	})

	It("accepts the README's patch", func() {
		patch := codeBlocks("README.md", "With clusterctl", "yaml")[0]
		Expect(user.run("cat >patch.yaml <<'END'", patch, "END", "clusterctl ichor validate --strict -f my-cluster.yaml -f patch.yaml",
			"kubectl apply --dry-run=server -f patch.yaml")).To(ContainSubstring("created"))
	})

	It("needs only the manager's image for a time zone and a snapshot", func() {
		if unconfined != nil {
			tier.Missing(GinkgoT(), unconfined.Error())
		}

		bucket := httptest.NewServer(http.HandlerFunc(acceptUploads))
		DeferCleanup(bucket.Close)

		user.run("kubectl create secret generic s3 --from-literal=accessKeyID=id --from-literal=secretAccessKey=key",
			`kubectl patch taloscontrolplane my-cluster-control-plane --type merge --patch 'spec: {nodeOperations: {
			  windows: [{name: saturday, cron: "0 4 * * 6", durationMinutes: 240, timeZone: Europe/Berlin}],
			  etcdSnapshot: {mode: Scheduled, schedule: "0 0 1 1 *",
			    s3: {endpoint: "`+bucket.URL+`", region: here, bucket: backups, credentialsSecretRef: {name: s3}}}}}'`)
		eventually("kubectl get taloscontrolplane my-cluster-control-plane -o jsonpath={.status.etcdSnapshot}").Should(ContainSubstring("lastSuccessTime"))
	})

	It("deletes the cluster and frees its hosts", func() {
		follow("Delete the cluster")
		Expect(user.run("kubectl get machines,taloshostclusters,taloshostmachines -o name")).To(BeEmpty())
		eventually("kubectl get taloshosts -o jsonpath={..phase}").Should(Equal("Available Available Available"))
	})

	for _, provider := range []string{"Proxmox", "vSphere", "Metal3", "Hetzner Cloud", "KubeVirt", "OpenStack", "AWS", "Tinkerbell"} {
		It("generates a valid cluster for "+provider, func() { generatesFor(user, versions, quickStart(provider)) })
	}
})

// generatesFor runs the block of a provider that generates its cluster. The other blocks and `clusterctl init` need the internet.
func generatesFor(user shell, versions string, blocks []string) {
	user.run("bash -n <<'END'", strings.Join(blocks, ""), "END") // checks the syntax

	block := blocks[slices.IndexFunc(blocks, func(block string) bool { return strings.Contains(block, "clusterctl generate") })]
	install := regexp.MustCompile(`(?m)^clusterctl init --infrastructure \S+:v\d.*$`).FindStringSubmatch(block)
	Expect(install).NotTo(BeEmpty(), "the block installs no version of the provider")

	_, commands, _ := strings.Cut(block, install[0])
	user.run(versions, "touch clouds.yaml", commands, "clusterctl ichor validate -f my-cluster.yaml")

	manifests := user.run("cat my-cluster.yaml")
	for _, secret := range regexp.MustCompile(`create secret generic (\S+)`).FindAllStringSubmatch(commands, -1) {
		Expect(manifests).To(ContainSubstring("name: " + secret[1]))
	}

	exports := regexp.MustCompile(`(?m)^export .*\n`).FindAllString(commands, -1)
	for _, variable := range regexp.MustCompile(`([A-Z_]+)=`).FindAllStringSubmatch(commands, -1) {
		value := user.run(versions, strings.Join(exports, ""), `printf %s "$`+variable[1]+`"`)
		Expect(manifests).To(ContainSubstring(strings.Trim(value, "[]")), "the template ignores %s", variable[1])
	}

	output, err := user.try(versions, line(commands, "clusterctl generate"))
	Expect(err).To(HaveOccurred(), "the template requires no variable")
	Expect(output).To(ContainSubstring("is not set"))

	// clusterctl does not know that a variable with two names is required.
	if endpoint := regexp.MustCompile(`\w+_(ENDPOINT_IP|APIENDPOINT_HOST|VIP)\b`).FindString(strings.Join(exports, "")); endpoint != "" {
		output, err := user.try(versions, strings.Join(exports, ""), "unset "+endpoint, line(commands, "clusterctl generate"))
		Expect(err).To(HaveOccurred())
		Expect(output).To(ContainSubstring(endpoint + "-is-not-set"))
	}
}

// acceptUploads is an S3 service that discards what it gets.
func acceptUploads(w http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body)

	w.Header().Set("ETag", `"part"`)
	_, _ = io.WriteString(w, "<Result><Bucket>backups</Bucket><UploadId>upload</UploadId></Result>")
}
