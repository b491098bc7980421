// SPDX-License-Identifier: Apache-2.0

package e2e

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/maesh-dev/ichor/internal/cli"
	"github.com/maesh-dev/ichor/internal/tools/release"
	"github.com/maesh-dev/ichor/test/framework/clusterctl"
	"github.com/maesh-dev/ichor/test/tools"
)

const plugin = "clusterctl-ichor"

// TestMain lets the test binary serve as the clusterctl plugin, which saves linking that.
func TestMain(m *testing.M) {
	if filepath.Base(os.Args[0]) == plugin {
		os.Exit(cli.Main(os.Args, clusterctl.Version, genericiooptions.IOStreams{In: os.Stdin, Out: os.Stdout, ErrOut: os.Stderr}))
	}

	m.Run()
}

// codeBlocks returns the code blocks in a language that follow a heading of a page, up to the next heading.
func codeBlocks(page, heading, language string) []string {
	GinkgoHelper()

	_, section, _ := strings.Cut(string(must(os.ReadFile(filepath.Join("..", "..", page)))), "## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n##")

	var blocks []string
	for _, match := range regexp.MustCompile("(?ms)^```"+language+"\n(.*?)^```$").FindAllStringSubmatch(section, -1) {
		blocks = append(blocks, match[1])
	}

	Expect(blocks).NotTo(BeEmpty(), "%s has no %s block under %q", page, language, heading)

	return blocks
}

// shell is the terminal of a user whose folder holds only a release's files, and whose kubectl context is a test's cluster.
type shell struct {
	dir string
	env []string
}

func newShell(ctx context.Context, w *clusterctl.World) shell {
	dir, home := GinkgoT().TempDir(), GinkgoT().TempDir()

	for name, target := range map[string]string{
		"clusterctl": must(tools.Path(ctx, tools.Clusterctl)), "kubectl": must(tools.Path(ctx, tools.Kubectl)), plugin: must(os.Executable()),
	} {
		Expect(os.Symlink(target, filepath.Join(home, name))).To(Succeed())
	}

	Expect(release.Write(ctx, release.Options{Root: must(tools.RepositoryRoot()), Version: clusterctl.Version, Registry: clusterctl.Registry, Output: dir})).To(Succeed())

	// clusterctl would download Cluster API's own providers.
	config := filepath.Join(dir, release.ConfigFile)
	others := slices.DeleteFunc(must(release.ReadConfig(w.Config)), func(entry release.Entry) bool { return entry.Name == "ichor" })
	Expect(release.WriteConfig(config, append(must(release.ReadConfig(config)), others...))).To(Succeed())

	s := shell{dir, append(must(tools.ClusterctlCommand(ctx, home)).Env, "PATH="+home+":"+os.Getenv("PATH"), "KUBECONFIG="+w.KubeconfigPath())}
	s.run("VERSION="+clusterctl.Version, codeBlocks("docs/how-to/install.md", "Without access to GitHub", "sh")[0])

	return s
}

func (s shell) eventually(command string) AsyncAssertion {
	return Eventually(func() (string, error) { return s.try(command) }, waitTimeout, time.Second)
}

// try runs commands until one fails, and returns their output.
func (s shell) try(commands ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
	defer cancel()

	command := exec.CommandContext(ctx, "bash", "-e", "-o", "pipefail", "-c", strings.Join(commands, "\n"))
	command.Dir = s.dir
	command.Env = s.env
	command.WaitDelay = time.Second
	output, err := command.CombinedOutput()

	return string(output), err
}

func (s shell) run(commands ...string) string {
	GinkgoHelper()

	output, err := s.try(commands...)
	Expect(err).NotTo(HaveOccurred(), "%s\n%s", strings.Join(commands, "\n"), output)

	return output
}

func must[T any](value T, err error) T {
	GinkgoHelper()
	Expect(err).NotTo(HaveOccurred())

	return value
}
