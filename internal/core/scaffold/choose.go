// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/lists"
)

// SystemDisk is the choice that keeps Longhorn's data on the system disk.
const SystemDisk = "system"

// Question is a choice that the hardware of a host does not settle.
type Question struct {
	// Subject is what is chosen, such as "the install disk of host 192.0.2.10".
	Subject string

	Choices []string
}

// choose returns the value that the flag gives this host in values, or else obvious if set, or else the user's answer.
func (h *host) choose(flag string, values map[string]string, obvious string, question Question) (string, error) {
	question.Subject += " of host " + h.Address
	choices := strings.Join(question.Choices, ", ")

	switch value, given := values[h.Address]; {
	case len(question.Choices) == 0:
		return "", fmt.Errorf("there is no candidate for %s", question.Subject)
	case given && !slices.Contains(question.Choices, value):
		return "", fmt.Errorf("--%s: %s cannot be %s; choose one of %s", flag, value, question.Subject, choices)
	case given:
		return value, nil
	case obvious != "":
		return obvious, nil
	case h.Cluster.Ask != nil:
		return h.Cluster.Ask(question)
	default:
		return "", fmt.Errorf("choose %s with --%s %s=VALUE, where VALUE is one of %s", question.Subject, flag, h.Address, choices)
	}
}

func (h *host) chooseDisks() error {
	if h.InContainer() {
		return nil
	}

	disks := slices.DeleteFunc(slices.Clone(h.Disks), func(d infrastructurev1.HostDisk) bool { return d.Use == infrastructurev1.DiskBootMedium })
	candidates := disks
	obvious := ""

	// Talos never installs itself again, so the disk that it is on is the only choice. A USB disk may be a boot medium.
	if i := slices.IndexFunc(disks, isSystemDisk); i >= 0 {
		candidates = disks[i : i+1]
		obvious = disks[i].Path
	} else if len(disks) == 1 && disks[0].Transport != "usb" {
		obvious = disks[0].Path
	}

	install, err := h.choose("install-disk", h.Cluster.InstallDisks, obvious, Question{"the install disk", pathsOf(candidates)})
	if err != nil {
		return err
	}

	h.InstallDisk = h.selectorFor(install)

	if disk := h.diskAt(install); !isSystemDisk(disk) {
		h.Cluster.erased = append(h.Cluster.erased, Erasure{h.Host, disk, "Talos"})
	}

	// Before Talos 1.14, an install selector never matches a disk without a transport, such as a RAID volume.
	if h.diskAt(install).Transport == "" && !h.Cluster.Contract.AtLeast(14) {
		h.InstallDisk = &diskSelector{"dev_path", install}
	}

	if !h.Longhorn {
		return nil
	}

	return h.chooseLonghornDisk(slices.DeleteFunc(disks, func(d infrastructurev1.HostDisk) bool { return d.Path == install }))
}

// chooseLonghornDisk picks Longhorn's disk among those that Talos is not installed on, or else the system disk. The
// user is asked unless there is no such disk, or only one that is empty and not on USB.
func (h *host) chooseLonghornDisk(disks []infrastructurev1.HostDisk) error {
	obvious := ""

	switch {
	case len(disks) == 0:
		obvious = SystemDisk
	case len(disks) == 1 && disks[0].Use == "" && disks[0].Transport != "usb":
		obvious = disks[0].Path
	}

	chosen, err := h.choose("longhorn-disk", h.Cluster.LonghornDisks, obvious, Question{"the Longhorn disk", append(pathsOf(disks), SystemDisk)})
	if err != nil || chosen == SystemDisk {
		return err
	}

	h.LonghornDisk = h.selectorFor(chosen)

	// Talos writes a new GPT to a disk on which it recognizes nothing. On any other, it uses only the free space of a GPT.
	if h.DiskDetails[chosen].Format == "" {
		h.Cluster.erased = append(h.Cluster.erased, Erasure{h.Host, h.diskAt(chosen), "Longhorn"})
	}

	return nil
}

func isSystemDisk(disk infrastructurev1.HostDisk) bool {
	return disk.Use == infrastructurev1.DiskSystem
}

func (h *host) diskAt(path string) infrastructurev1.HostDisk {
	return lists.First(h.Disks, func(d infrastructurev1.HostDisk) bool { return d.Path == path })
}

func pathsOf(disks []infrastructurev1.HostDisk) []string {
	return xslices.Map(disks, func(disk infrastructurev1.HostDisk) string { return disk.Path })
}

// diskSelector identifies one disk of a host by a field of Talos' disk object.
type diskSelector struct{ Field, Value string }

// Expression returns the selector in CEL.
func (s diskSelector) Expression() string { return fmt.Sprintf("disk.%s == %q", s.Field, s.Value) }

// selectorFor returns a selector for a disk: a unique serial, WWID or bus path, or else its path, which can change.
func (h *host) selectorFor(path string) *diskSelector {
	identifiers := func(d infrastructurev1.HostDisk) []diskSelector {
		selectors := []diskSelector{{"serial", d.Serial}, {"wwid", d.WWID}}

		// A device such as a RAID volume is on no bus.
		if busPath := h.DiskDetails[d.Path].BusPath; !strings.HasPrefix(busPath, "/virtual") {
			selectors = append(selectors, diskSelector{"bus_path", busPath})
		}

		return selectors
	}

	for _, selector := range identifiers(h.diskAt(path)) {
		shared := slices.ContainsFunc(h.Disks, func(d infrastructurev1.HostDisk) bool {
			return d.Path != path && slices.Contains(identifiers(d), selector)
		})

		// Before Talos 1.14, an install selector is a glob pattern. A backslash shows that the value was escaped for display.
		if selector.Value != "" && !shared && !strings.ContainsAny(selector.Value, `*\`) {
			return &selector
		}
	}

	return &diskSelector{"dev_path", path}
}

// chooseLink picks the link for the virtual IP of a control-plane host, among those whose subnet contains it.
func (h *host) chooseLink() (err error) {
	vip := h.Cluster.VIP
	if !h.ControlPlane || !vip.IsValid() {
		return nil
	}

	var names []string

	for _, link := range h.Links {
		inSubnet := slices.ContainsFunc(link.Addresses, func(address string) bool {
			prefix, err := netip.ParsePrefix(address)

			return err == nil && prefix.Contains(vip)
		})
		if inSubnet {
			names = append(names, link.Name)
		}
	}

	obvious := ""

	switch len(names) {
	case 0:
		return fmt.Errorf("--vip: %s is in no subnet of host %s; choose a free address in the subnet of the control-plane hosts", vip, h.Address)
	case 1:
		obvious = names[0]
	}

	h.VIPLink, err = h.choose("link", h.Cluster.Links, obvious, Question{"the link for the virtual IP", names})

	return err
}
