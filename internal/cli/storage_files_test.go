// SPDX-License-Identifier: Apache-2.0

package cli_test

import (
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/maesh-dev/ichor/internal/cli"
)

func TestStorageCheckReadsDumpsAndSupportBundles(t *testing.T) {
	const (
		bundle = "dump/testdata/support-bundle"
		nodes  = bundle + "/yamls/cluster/v1/nodes.yaml"
	)

	for _, files := range []string{"dump/testdata/appended-dump.yaml", bundle, bundle + "/yamls", nodes + " -f " + bundle + "/yamls/namespaced"} {
		g := NewWithT(t)
		streams, _, stdout, stderr := genericiooptions.NewTestIOStreams()
		code := cli.Main(strings.Fields("clusterctl-ichor storage check --node w1 --for reboot -f "+files), "test", streams)
		g.Expect(stdout.String()+stderr.String()).To(MatchRegexp("^Node w1, reboot: ok\n  Warning: The dump has none of Longhorn's pods.*\n$"), files)
		g.Expect(code).To(BeZero(), files)
	}
}
