// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/block"
	"github.com/siderolabs/talos/pkg/machinery/config/types/network"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
)

// linkPlan models links across all documents. Machinery validates documents separately and compares links only within
// the legacy one. If links conflict, the kernel rejects them, Talos retries forever, and the node may have no network.
type linkPlan struct {
	// masters maps a member link to the field that assigns it to a master.
	masters map[string]address

	// needs maps a link to its dependencies.
	needs map[string][]need

	// tags are the VLANs, by parent and tag.
	tags map[string]merge.ID

	findings []Finding
}

// need is a dependency on a link, and the field that declares it.
type need struct {
	name string
	at   address
}

// badLinks finds links with two masters, duplicate VLAN tags on a link, and dependency cycles.
func badLinks(documents []config.Document) []Finding {
	plan := &linkPlan{masters: map[string]address{}, needs: map[string][]need{}, tags: map[string]merge.ID{}}

	plan.legacy(documents)

	for _, document := range documents {
		switch typed := document.(type) {
		case *network.BondConfigV1Alpha1:
			plan.addMembers(merge.IDOf(typed), typed.BondLinks)
		case *network.BridgeConfigV1Alpha1:
			plan.addMembers(merge.IDOf(typed), typed.BridgeLinks)
		case *network.VRFConfigV1Alpha1:
			plan.addMembers(merge.IDOf(typed), typed.VRFLinks)
		case *network.VLANConfigV1Alpha1:
			plan.addVLAN(merge.IDOf(typed), typed)
		}
	}

	return append(plan.findings, plan.cycles()...)
}

// legacy records the legacy bonds and bridges. Machinery already checks them against each other.
func (p *linkPlan) legacy(documents []config.Document) {
	for i, device := range legacyDevices(documents) {
		at := fmt.Sprintf("/machine/network/interfaces/%d/", i)

		p.addLegacyMembers(device.DeviceInterface, at+"bond/interfaces", orEmpty(device.DeviceBond).BondInterfaces)
		p.addLegacyMembers(device.DeviceInterface, at+"bridge/interfaces", orEmpty(device.DeviceBridge).BridgedInterfaces)
	}
}

func (p *linkPlan) addLegacyMembers(link, pointer string, members []string) {
	for i, member := range members {
		at := address{legacyID, fmt.Sprintf("%s/%d", pointer, i)}
		p.masters[member] = at
		p.needs[link] = append(p.needs[link], need{member, at})
	}
}

// addMembers makes link id the master of its members, and reports any that has one already: the kernel allows only one.
func (p *linkPlan) addMembers(id merge.ID, members []string) {
	for i, member := range members {
		at := address{id, fmt.Sprintf("/links/%d", i)}

		switch master, taken := p.masters[member]; {
		case taken && master.id == id:
			p.findings = append(p.findings, findingf(id, at.pointer, "%s is in this list twice: remove one", member))
		case taken:
			p.findings = append(p.findings, findingf(id, at.pointer, "%s is in %s (%s) too, but a link can have only one master: remove it from one of the two", member, master.id, master.pointer))
		default:
			p.masters[member] = at
			p.needs[id.Name] = append(p.needs[id.Name], need{member, at})
		}
	}
}

func (p *linkPlan) addVLAN(id merge.ID, vlan *network.VLANConfigV1Alpha1) {
	p.needs[vlan.MetaName] = append(p.needs[vlan.MetaName], need{vlan.ParentLinkConfig, address{id, "/parent"}})

	key := fmt.Sprintf("%s %s %d", vlan.ParentLinkConfig, vlan.VLANMode().ValueOrZero(), vlan.VLANIDConfig)
	if other, double := p.tags[key]; double && vlan.ParentLinkConfig != "" {
		p.findings = append(p.findings, findingf(id, "/vlanID", "%s has the same VLAN ID on %s, but it must be unique per link: choose another, or remove one of the two", other, vlan.ParentLinkConfig))

		return
	}

	p.tags[key] = id
}

// cycles reports each dependency cycle once.
func (p *linkPlan) cycles() []Finding {
	var findings []Finding

	done := map[string]bool{}

	var follow func(name string, path []string)

	follow = func(name string, path []string) {
		for _, next := range p.needs[name] {
			if from := slices.Index(path, next.name); from >= 0 {
				findings = append(findings, findingf(next.at.id, next.at.pointer,
					"makes the link depend on itself (%s), so it cannot be created", strings.Join(append(slices.Clone(path[from:]), next.name), " on ")))

				continue
			}

			if !done[next.name] {
				follow(next.name, append(slices.Clone(path), next.name))
			}
		}

		done[name] = true
	}

	for _, name := range slices.Sorted(maps.Keys(p.needs)) {
		if !done[name] {
			follow(name, []string{name})
		}
	}

	return findings
}

// duplicateNames finds documents of different kinds that define the same resource. Machinery rejects duplicate links
// without naming the field, and accepts duplicate volumes, which would be mounted over each other.
func duplicateNames(documents []config.Document) []Finding {
	var findings []Finding

	taken := map[string]merge.ID{}
	claim := func(id merge.ID, pointer, resourceKind, name string) {
		key := resourceKind + " " + name
		if other, duplicate := taken[key]; duplicate && name != "" {
			findings = append(findings, findingf(id, pointer,
				"%s has the same name, but each %s needs a unique one: choose another, or remove one of the two", other, resourceKind))
		} else {
			taken[key] = id
		}
	}

	for _, document := range documents {
		id := merge.IDOf(document)

		switch typed := document.(type) {
		case *network.VethConfigV1Alpha1:
			claim(id, "/name", "link", typed.MetaName)
			claim(id, "/peer/name", "link", typed.VethPeer.VethPeerName)
		case config.NetworkCommonLinkConfig:
			claim(id, "/name", "link", typed.Name())
		case *network.Layer2VIPConfigV1Alpha1, *network.HCloudVIPConfigV1Alpha1:
			claim(id, "/name", "virtual address", id.Name)
		case *block.UserVolumeConfigV1Alpha1, *block.ExistingVolumeConfigV1Alpha1, *block.ExternalVolumeConfigV1Alpha1:
			claim(id, "/name", "volume below /var/mnt", id.Name)
		}
	}

	return findings
}
