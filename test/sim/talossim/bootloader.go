// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/cosi-project/runtime/pkg/resource"
	"github.com/siderolabs/talos/pkg/machinery/api/machine"
	"github.com/siderolabs/talos/pkg/machinery/constants"
	"github.com/siderolabs/talos/pkg/machinery/meta"
	"github.com/siderolabs/talos/pkg/machinery/resources/runtime"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// A node with NodeOptions.UKI has sd-boot, and any other has GRUB. Source: Talos,
// internal/app/machined/pkg/runtime/v1alpha1/bootloader.

// bootPath is how a boot starts.
type bootPath int

const (
	// byDefault is the boot loader's default entry, and byMenu the other one.
	byDefault bootPath = iota
	byMenu

	// byKexec is the default entry without the boot loader.
	byKexec
)

// startBy returns a start of the node that takes a path once.
func (n *Node) startBy(path bootPath) func(context.Context) error {
	return func(ctx context.Context) error {
		n.setBootPath(path)

		return n.start(ctx)
	}
}

func (n *Node) setBootPath(path bootPath) {
	n.mu.Lock()
	defer n.mu.Unlock()

	n.nextPath = path
}

// BootOtherEntry power-cycles the node, and chooses the entry in the boot menu that is not the default. The default
// stays as it is.
func (n *Node) BootOtherEntry(ctx context.Context) error {
	n.PowerOff()
	n.setBootPath(byMenu)

	return n.PowerOn(ctx)
}

// chooseEntry returns the image that boots now. The caller holds mu.
func (n *Node) chooseEntry() osImage {
	n.path = n.nextPath
	n.nextPath = byDefault
	n.entry = n.disk.next
	if other := 1 - n.entry; n.path == byMenu && n.disk.slots[other].ref != "" {
		n.entry = other
	}

	return n.disk.slots[n.entry]
}

// BootEntries returns the Talos versions of the default entry and of the other one, which may be empty.
func (n *Node) BootEntries() (byDefault, other string) {
	n.mu.Lock()
	defer n.mu.Unlock()

	return n.disk.slots[n.disk.next].version.String(), n.disk.slots[1-n.disk.next].version.String()
}

// HasFallback reports whether Talos would go back to the other entry if the current boot failed.
func (n *Node) HasFallback() bool {
	n.mu.Lock()
	defer n.mu.Unlock()

	return n.disk.fallback >= 0
}

// entryName returns the file name of an entry's UKI. One of two with the same version has a suffix.
func (d *disk) entryName(entry int) string {
	if entry == 1 && d.slots[0].version.String() == d.slots[1].version.String() {
		return fmt.Sprintf("Talos-%s~1.efi", d.slots[entry].version)
	}

	return fmt.Sprintf("Talos-%s.efi", d.slots[entry].version)
}

// bootFiles returns the files that show how the node has booted.
func (n *Node) bootFiles() map[string]string {
	n.mu.Lock()
	defer n.mu.Unlock()

	files := map[string]string{"/proc/cmdline": "talos.platform=" + n.platform() + "\n"}

	if n.options.UKI {
		set := func(name, value string) {
			const attributes = "\x07\x00\x00\x00"

			utf16 := strings.Join(strings.Split(value, ""), "\x00") + "\x00\x00\x00"
			files[constants.EFIVarsMountPoint+"/"+name+"-4a67b082-0a4c-41cf-b6c7-440b29bb8c4f"] = attributes + utf16
		}

		set("LoaderEntryDefault", cmp.Or(n.disk.staleDefault, n.disk.entryName(n.disk.next)))
		set("LoaderEntries", n.disk.entryName(0)+"\x00"+n.disk.entryName(1))
	} else if n.path != byKexec {
		files["/proc/cmdline"] = fmt.Sprintf("BOOT_IMAGE=/%c/vmlinuz %s", 'A'+rune(n.entry), files["/proc/cmdline"])
	}

	return files
}

// bootResources returns the booted entry and the fallback tag.
func (n *Node) bootResources() (all []resource.Resource) {
	n.mu.Lock()
	defer n.mu.Unlock()

	if n.options.UKI {
		booted := runtime.NewBootedEntrySpec()
		booted.TypedSpec().BootedEntry = n.disk.entryName(n.entry)
		all = append(all, booted)
	}

	if n.disk.fallback >= 0 {
		tag := runtime.NewMetaKey(runtime.NamespaceName, runtime.MetaKeyTagToID(meta.Upgrade))
		tag.TypedSpec().Value = n.disk.entryName(n.disk.fallback)
		all = append(all, tag)
	}

	return all
}

// dropFallback reports whether there was one.
func (n *Node) dropFallback() bool {
	n.mu.Lock()
	defer n.mu.Unlock()

	had := n.disk.fallback >= 0
	n.disk.fallback = -1

	return had
}

// controllerLog returns the lines of Talos' controllers that concern the boot loader. Source: Talos,
// DropUpgradeFallbackController.
func (b *boot) controllerLog() string {
	if !b.droppedFallback.Load() {
		return ""
	}

	return `INFO removing fallback entry {"component": "controller-runtime", "controller": "runtime.DropUpgradeFallbackController"}` + "\n"
}

// MetaDelete deletes the fallback tag, which no stable release of Talos 1.14 allows.
func (s *machineService) MetaDelete(_ context.Context, request *machine.MetaDeleteRequest) (*machine.MetaDeleteResponse, error) {
	switch {
	case s.boot.node.options.Container:
		return nil, errInContainer
	case request.GetKey() != meta.Upgrade:
		return nil, notSimulated("other tags of META")
	case s.boot.image.version.Since("v1.14.0") && !meta.IsAPIWriteable(meta.Upgrade):
		return nil, status.Error(codes.PermissionDenied, "meta key is not writeable via the API")
	case !s.boot.node.dropFallback():
		return nil, status.Error(codes.NotFound, "meta key not found")
	}

	s.boot.publish()

	return &machine.MetaDeleteResponse{Messages: []*machine.MetaDelete{{}}}, nil
}

// KeepDefaultEntry gives the firmware a default from an earlier installation, as when a disk image is written over Talos.
func (n *Node) KeepDefaultEntry(name string) {
	n.mu.Lock()
	defer n.mu.Unlock()

	n.disk.staleDefault = name
}
