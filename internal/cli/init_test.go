// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"bufio"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/cli/console"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

func TestInitRejectsInvalidFlagsBeforeContactingHosts(t *testing.T) {
	occupied := t.TempDir()
	NewWithT(t).Expect(os.WriteFile(filepath.Join(occupied, "cluster.yaml"), nil, 0o600)).To(Succeed())

	for args, want := range map[string]string{
		"lab":                           "--control-plane is required",
		"--control-plane 127.0.0.1":     "specify the name",
		"Lab --control-plane 127.0.0.1": "lowercase",
		"lab --control-plane node1":     "must be an IP address",
		"lab --control-plane 127.0.0.1 --worker 127.0.0.1":                 "listed twice",
		"lab --control-plane 127.0.0.1 --encrypt yes":                      "node-id or tpm",
		"lab --control-plane 127.0.0.1 --endpoint api:6443":                "without a port",
		"lab --control-plane 127.0.0.1 --extension zfs":                    "full names",
		"lab --control-plane 127.0.0.1 --install-disk 127.0.0.2=/dev/sda":  "127.0.0.2, which is not one of the hosts",
		"lab --control-plane 127.0.0.1 --longhorn-disk 127.0.0.1=/dev/sda": "not a host that --longhorn prepares",
		"lab --control-plane 127.0.0.1 --output-dir " + occupied:           "is not empty",
	} {
		t.Run(args, func(t *testing.T) {
			g := NewWithT(t)
			_, messages := exits(g, ExitUsage, strings.Fields("init "+args)...)
			g.Expect(messages).To(ContainSubstring(want))
		})
	}
}

// The input has an empty line, a partial name and then a valid choice, which is the first to be accepted. At the end of
// the input, Choose must fail instead of picking a default.
func TestInitPromptRepeatsUntilTheAnswerIsOneOfTheChoices(t *testing.T) {
	g := NewWithT(t)
	disks := []string{"/dev/sda", "/dev/sdb"}
	in := bufio.NewReader(strings.NewReader("\nsdb\n/dev/sdb\n"))

	g.Expect(console.Choose(in, io.Discard, "the disk", disks)).To(Equal("/dev/sdb"))
	g.Expect(console.Choose(in, io.Discard, "the disk", disks)).Error().To(MatchError(io.EOF))
}

// The only spare disk, sdb, has an MBR partition and may hold data, so init must ask for it to be named. Once it is,
// init warns that it will be erased, and selects it by bus path because it has no serial number.
func TestInitDoesNotAutoSelectADiskWithMBRPartitionsForLonghorn(t *testing.T) {
	g := NewWithT(t)

	node, err := talossim.ForTest(t, talossim.Options{}).Start(t.Context(), talossim.NodeOptions{
		Name: "host", Blank: true, Metal: true, Image: "ghcr.io/siderolabs/installer:v1.13.9",
		Disks: []talossim.Disk{
			{Name: "sda", Size: 40 << 30, Transport: "sata", Serial: "S1"},
			{Name: "sdb", Size: 80 << 30, Transport: "sata", BusPath: "/pci0000:00/0000:00:1f.2/ata2", MBR: true},
		},
	}, nil)
	g.Expect(err).NotTo(HaveOccurred())

	folder := t.TempDir()
	address := node.Address()
	args := []string{"init", "lab", "--control-plane", address, "--output-dir", folder, "--longhorn", "--install-disk", address + "=/dev/sda"}
	run := func(flags ...string) string {
		_, out, messages := runCLI(append(args, flags...)...)

		return out + messages
	}

	g.Expect(run()).To(And(MatchRegexp(`/dev/sdb .* HAS DATA \(sdb1\)`), ContainSubstring("choose the Longhorn disk")))
	g.Expect(run("--longhorn-disk", address+"=/dev/sdb")).
		To(MatchRegexp(`ERASES these disks:\n\n.* for Talos +/dev/sda .*\n.* for Longhorn +/dev/sdb .* HAS DATA \(sdb1\)\n$`))
	g.Expect(os.ReadFile(filepath.Join(folder, "host-lab-cp-1.yaml"))).To(ContainSubstring(`disk.bus_path == "/pci0000:00/0000:00:1f.2/ata2"`))
}
