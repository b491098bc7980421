// SPDX-License-Identifier: Apache-2.0

package e2e

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/maesh-dev/ichor/internal/cli"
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

// shell is the terminal of a user who has built Ichor, and whose kubectl context is a test's cluster.
type shell struct {
	dir string
	env []string
}

func newShell(ctx context.Context, w *clusterctl.World) shell {
	dir, root := GinkgoT().TempDir(), must(tools.RepositoryRoot())

	for name, target := range map[string]string{
		"bin/clusterctl": must(tools.Path(ctx, tools.Clusterctl)), "bin/kubectl": must(tools.Path(ctx, tools.Kubectl)), "bin/" + plugin: must(os.Executable()),
		"config": filepath.Join(root, "config"), "templates": filepath.Join(root, "templates"), "_artifacts/repository/clusterctl.yaml": w.Config,
	} {
		Expect(os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700)).To(Succeed())
		Expect(os.Symlink(target, filepath.Join(dir, name))).To(Succeed())
	}

	return shell{dir, append(must(tools.ClusterctlCommand(ctx, dir)).Env, "PATH="+dir+"/bin:"+os.Getenv("PATH"), "KUBECONFIG="+w.KubeconfigPath())}
}

// try runs commands until one fails, and returns their output.
func (s shell) try(commands ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
	defer cancel()

	command := exec.CommandContext(ctx, "bash", "-e", "-o", "pipefail", "-c", strings.Join(commands, "\n"))
	command.Dir, command.Env, command.WaitDelay = s.dir, s.env, time.Second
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
