// SPDX-License-Identifier: Apache-2.0

package talos_test

import (
	"context"
	"testing"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/config/machine"

	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// A node with GRUB has an install that it has not booted, and Ichor has no record of it. Another install would overwrite
// the running image. Only machined's log shows that, and Talos reworded the line in v1.14.6.
func TestUnbootedInstallIsFoundOnGRUBInEveryRelease(t *testing.T) {
	t.Parallel()

	const installer = "factory.talos.dev/metal-installer/376567988ad370138ad8b2698212367b8edcb69b5fd68c80be1f2ec7d603b4ba:"

	for _, running := range []string{"v1.14.5", "v1.14.6", "v1.14.7"} {
		t.Run(running, func(t *testing.T) {
			w := newWorld(t, talos.Options{})
			node := w.boot(talossim.NodeOptions{Name: "cp1", Image: installer + running}, w.config(machine.TypeControlPlane))

			install := func() error {
				once := talos.Once{BootID: node.BootID(), Claim: func(context.Context) error { return nil }}

				return w.open(machineOf(node)).InstallUpgrade(w.ctx, "cp1", installer+"v1.14.9", "v1.14.9", once)
			}

			w.Eventually(install, waitTimeout, "20ms").Should(Succeed())
			second := install()

			byDefault, other := node.BootEntries()
			w.Expect([]string{byDefault, other}).To(HaveExactElements("v1.14.9", running))
			w.Expect(second).To(MatchError(talos.ErrAlreadyExists))
		})
	}
}
