// SPDX-License-Identifier: Apache-2.0

package e2e

import (
	"context"
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/maesh-dev/ichor/test/framework/clusterctl"
	"github.com/maesh-dev/ichor/test/framework/tier"
	"github.com/maesh-dev/ichor/test/sim/pods"
	"github.com/maesh-dev/ichor/test/sim/talossim"
	"github.com/maesh-dev/ichor/test/tools"
)

// This is the entry point for the package's Ginkgo specs, which hold the assertions.
func TestQuickStart(t *testing.T) {
	ctrllog.SetLogger(GinkgoLogr)
	RegisterFailHandler(Fail)
	RunSpecs(t, "Quick start")
}

func quickStart(heading string) []string { return codeBlocks("docs/quick-start.md", heading, "sh") }

var oldest = flag.Bool("oldest", false, "run the quick start on the oldest supported Kubernetes and Cluster API")

// reader is a user who follows the manual.
type reader struct {
	shell

	home *clusterctl.World

	// versions is the block that exports the versions and sizes.
	versions string

	// addresses are pairs of an example address and a simulated one.
	addresses []string
}

// follow runs blocks of the manual. Only their example addresses are replaced.
func (r *reader) follow(blocks ...string) string {
	GinkgoHelper()

	return r.run(r.versions, strings.NewReplacer(r.addresses...).Replace(strings.Join(blocks, "\n")))
}

func (r *reader) bootImage() string {
	return "ghcr.io/siderolabs/installer:" + r.follow("printf $TALOS_VERSION")
}

// newNetwork returns a network that has only the endpoint of the quick start.
func (r *reader) newNetwork(options talossim.Options) *talossim.World {
	network := talossim.ForTest(GinkgoTB(), options)
	endpoint, _ := must(network.NewEndpoint("6443")).Address()
	r.addresses = []string{"192.0.2.10", endpoint}

	return network
}

// bootHosts starts the machines of the quick start.
func (r *reader) bootHosts(options talossim.Options) *talossim.World {
	network := r.newNetwork(options)

	for i, example := range []string{"192.0.2.11", "192.0.2.21", "192.0.2.22"} {
		node := must(network.Start(context.Background(), talossim.NodeOptions{
			Name: fmt.Sprint("host-", i+1), Blank: true, Metal: true, Disks: []talossim.Disk{{Name: "sda", Size: 100 << 30, Transport: "sata"}},
			Image: r.bootImage(),
		}, nil))
		r.addresses = append(r.addresses, example, node.Address())
	}

	return network
}

// shortenPeriods gives the managers the timing for simulated machines.
func (r *reader) shortenPeriods() {
	for provider, flags := range map[string][]string{
		"infrastructure": {"poll-interval=1s"},
		"controlplane": {
			"poll-interval=1s", "health-interval=2s", "operation-settle-period=500ms", "operation-stability-period=1500ms",
			"operation-failure-period=2s", "operation-watch-period=6s",
		},
	} {
		var additions []string
		for _, each := range flags {
			additions = append(additions, `{op: add, path: /spec/template/spec/containers/0/args/-, value: "--`+each+`"}`)
		}

		deployment := fmt.Sprintf("-n ichor-%s-system deployment/ichor-%[1]s-controller-manager", provider)
		r.run("kubectl patch "+deployment+" --type json --patch '["+strings.Join(additions, ",")+"]'", "kubectl rollout status --timeout=2m "+deployment)
		r.eventually("kubectl get pods -n ichor-" + provider + "-system -o jsonpath={..phase}").Should(Equal("Running"))
	}
}

var _ = Describe("The quick start", Ordered, func() {
	var (
		user       reader
		unconfined error
	)

	follow := func(heading string) string { return user.follow(quickStart(heading)...) }
	isAllGreen := func() {
		const green, redOrYellow = `\x1b\[32m`, `\x1b\[3[13]m`

		user.eventually("clusterctl describe cluster my-cluster --color --echo --grouping=false").Should(And(
			MatchRegexp(`Cluster.*`+green+`True.*Available`), MatchRegexp(`TalosHostCluster.*`+green+`True`), Not(MatchRegexp(redOrYellow))))
	}

	BeforeAll(func() {
		ctx := context.Background()

		unconfined = pods.CanConfine(ctx)
		home := must(clusterctl.Start(ctx, clusterctl.Options{CAPD: true, Oldest: *oldest, FastRetry: !tier.Long, Confined: unconfined == nil}))
		DeferCleanup(home.Stop)

		user = reader{shell: newShell(ctx, home), home: home, versions: quickStart("Choose versions and sizes")[0]}
		user.bootHosts(talossim.Options{Full: true})
	})

	JustAfterEach(func() {
		if CurrentSpecReport().Failed() && user.home != nil {
			Expect(user.home.ShowLogs(GinkgoWriter)).To(Succeed())
			GinkgoWriter.Println(user.try("clusterctl describe cluster my-cluster --echo", "clusterctl ichor plan"))
		}
	})

	It("installs the providers and the runtime extension", func() {
		commands := quickStart("Install the providers")[0]
		if *oldest {
			commands = strings.Replace(commands, must(tools.Version(tools.CAPICore)), must(tools.Version(tools.OldestCAPICore)), 1)
		}

		user.follow(commands)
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

	DescribeTable("accepts the example of", func(page, heading string) {
		Expect(user.run("cat >example.yaml <<'END'", strings.Join(codeBlocks(page, heading, "yaml"), "---\n"), "END",
			"kubectl apply --dry-run=server -f example.yaml")).To(MatchRegexp("created|configured"))
	},
		Entry("layers", "docs/concepts.md", "Layers"),
		Entry("a mirror", "docs/how-to/registries.md", "Use a mirror"),
		Entry("a health check", "docs/how-to/remediation.md", "Add a health check"),
	)

	It("renders the layers of the concepts page", func() {
		// The example's TalosClusterConfig replaces the template's.
		Expect(user.run("mkdir layers", "csplit --quiet --prefix layers/ --suffix-format %d.yaml my-cluster.yaml /^---/ '{*}'",
			"rm $(grep -l '^kind: TalosClusterConfig' layers/*)", "cat >layers/concepts.yaml <<'END'", codeBlocks("docs/concepts.md", "Layers", "yaml")[0], "END",
			"kubectl create secret generic mirror --from-literal=password=example --dry-run=client -o yaml >layers/secret.yaml",
			"clusterctl ichor validate --strict -f layers", "clusterctl ichor render -f layers --machine my-cluster-workers",
		)).To(And(ContainSubstring("RegistryAuthConfig"), ContainSubstring("UserVolumeConfig"), ContainSubstring("vm.max_map_count")))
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
		user.eventually("kubectl get taloscontrolplane my-cluster-control-plane -o jsonpath={.status.etcdSnapshot}").Should(ContainSubstring("lastSuccessTime"))
	})

	It("gives a manager more memory", func() {
		const page, heading = "docs/how-to/sizing.md", "Raise the memory"

		output := strings.Split(user.follow(codeBlocks(page, heading, "sh")...), "\n")
		Expect(output).To(ContainElements(strings.Split(codeBlocks(page, heading, "text")[0], "\n")))
	})

	It("collects the files for a bug report, without secrets", func() {
		user.follow(codeBlocks("docs/troubleshooting.md", "Report a bug", "sh")...)

		report := user.run("tar -xzOf ichor-support-my-cluster-*.tar.gz")
		Expect(report).To(And(ContainSubstring("ichor-controlplane-controller-manager"), ContainSubstring("kind: TalosControlPlane")))
		Expect(report).NotTo(Or(ContainSubstring("PRIVATE KEY"), ContainSubstring("LS0tLS1CRUdJT")), "PEM, also in base64")
	})

	It("deletes the cluster and frees its hosts", func() {
		follow("Delete the cluster")
		Expect(user.run("kubectl get machines,taloshostclusters,taloshostmachines -o name")).To(BeEmpty())
		user.eventually("kubectl get taloshosts -o jsonpath={..phase}").Should(Equal("Available Available Available"))

		// The cluster had a target for snapshots, so its secrets stay, and would hold up the next cluster of that name.
		if unconfined == nil {
			user.run("kubectl delete secret my-cluster-talos my-cluster-talosconfig")
		}
	})

	for _, provider := range []string{"Proxmox", "vSphere", "Metal3", "Hetzner Cloud", "KubeVirt", "OpenStack", "AWS", "Tinkerbell"} {
		It("generates a valid cluster for "+provider, func() {
			physical := provider == "Metal3" || provider == "Tinkerbell"
			manifests := generatesFor(user.shell, user.versions, quickStart(provider))
			Expect(strings.Contains(manifests, "kind: MachineHealthCheck")).To(Equal(!physical), "only virtual machines get a health check")
		})
	}

	Context("with shorter periods", func() {
		BeforeAll(user.shortenPeriods)
		It("gets the Proxmox template's objects from its ClusterClass", user.expandsTheProxmoxClass)
		It("creates, scales and deletes a cluster on CAPD", user.usesCAPD)
		It("creates a cluster from the ClusterClass for hosts, and upgrades it in place", user.usesTheHostsClass)
	})
})

// generatesFor runs the block of a provider that generates its cluster, and returns the manifests. The other blocks and
// `clusterctl init` need the internet.
func generatesFor(user shell, versions string, blocks []string) string {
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

	return manifests
}

// acceptUploads is an S3 service that discards what it gets.
func acceptUploads(w http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body)

	w.Header().Set("ETag", `"part"`)
	_, _ = io.WriteString(w, "<Result><Bucket>backups</Bucket><UploadId>upload</UploadId></Result>")
}
