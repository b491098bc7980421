// SPDX-License-Identifier: Apache-2.0

package operations_test

import (
	"bytes"
	"os"
	"testing"

	. "github.com/onsi/gomega"
)

// Half of the bootstrap manager's resident memory is its executable, so the linker must be able to drop unused code.
// The test searches the binary for the names of an unused method and of the Talos client, neither of which may be
// linked.
func TestBootstrapManagerLinksNoUnusedCode(t *testing.T) {
	t.Parallel()

	g := NewWithT(t)

	executable, err := os.ReadFile(program)
	g.Expect(err).NotTo(HaveOccurred())

	links := func(function string) bool { return bytes.Contains(executable, []byte(function)) }

	g.Expect(links("k8s.io/api/core/v1.(*Pod).DeepCopyObject")).To(BeTrue(), "function names are found")
	g.Expect(links("k8s.io/api/core/v1.(*Pod).SwaggerDoc")).To(BeFalse(),
		"The linker keeps all exported methods if any code, such as a template or go-cmp, looks up methods by reflection. "+
			"To find that code, build with -ldflags=-dumpdep and follow the first line with <ReflectMethod>.")
	g.Expect(links("siderolabs/talos/pkg/machinery/client.")).To(BeFalse(), "the bootstrap manager never calls a node")
}
