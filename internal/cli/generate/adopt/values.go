// SPDX-License-Identifier: Apache-2.0

package adopt

import (
	"fmt"
	"maps"
	"net"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/values"
)

// valueKeys are the fields of host-specific settings that can take a value of the TalosHost, each with its key.
var valueKeys = map[string]string{
	"hostname": "hostname", "certSANs": "san", "address": "address", "addresses": "address", "cidr": "address", "gateway": "gateway",
	"interface": "link", "interfaces": "link", "link": "link", "links": "link", "parent": "link",
	"hardwareAddr": "mac", "permanentAddr": "mac", "busPath": "busPath", "match": "selector",
	"disk": "disk", "device": "disk", "serial": "serial", "wwid": "wwid", "model": "model",
}

var (
	// namedAfterLink are the kinds whose name is that of a physical link.
	namedAfterLink = []string{"LinkConfig", "VLANConfig", "EthernetConfig", "DHCPv4Config", "DHCPv6Config"}

	// nodeMetadata are the maps whose entries give their name to a value.
	nodeMetadata = []string{"Config/machine/nodeLabels", "Config/machine/nodeAnnotations", "KubeNodeConfig/labels", "KubeNodeConfig/annotations"}

	// keyInName matches the end of a label's name that is a valid key, and leaves room for a number.
	keyInName = regexp.MustCompile(`[a-zA-Z][a-zA-Z0-9]{0,40}$`)

	// firstQuoted splits an expression around its first string.
	firstQuoted = regexp.MustCompile(`^([^"]*")([^"]+)(".*)$`)
)

const maxValues = 64

// variant is one node's form of a setting that several nodes have with other strings.
type variant struct {
	member  *Member
	setting *setting
	texts   []string
}

// useValues moves the strings in which the nodes' settings differ to their TalosHosts, so that patches can share them.
func (model *Model) useValues() {
	// If a config already has text that looks like a placeholder, a patch with values would replace that text too.
	if slices.ContainsFunc(model.Members, func(m *Member) bool { return len(values.In(string(m.Config))) > 0 }) {
		return
	}

	for _, group := range model.variants() {
		hasRoom := !slices.ContainsFunc(group, func(v variant) bool { return len(v.member.values)+len(v.texts) > maxValues })
		if len(group) == 1 || !hasRoom {
			continue
		}

		position := -1

		shared := group[0].setting.rewrite(func(key, _ string) string {
			position++

			return sharedText(group, position, key)
		})
		shared.usesValues = len(values.In(shared.documents)) > 0

		for _, each := range group {
			*each.setting = shared
		}
	}
}

// variants groups the nodes' host-specific settings that are equal except for strings that could become host values.
func (model *Model) variants() [][]variant {
	var groups [][]variant

	byShape := map[setting][]int{}

	for _, m := range model.Members {
		seen := map[setting]int{}

		for i, each := range m.settings {
			if each.documents == "" || !each.under(hostSpecific...) {
				continue
			}

			current := variant{member: m, setting: &m.settings[i]}
			shape := each.rewrite(func(key, text string) string {
				current.texts = append(current.texts, text)

				return "\n" + key
			})

			// A node's nth setting of a shape joins the nth group of that shape.
			if seen[shape] == len(byShape[shape]) {
				byShape[shape] = append(byShape[shape], len(groups))
				groups = append(groups, nil)
			}

			group := byShape[shape][seen[shape]]
			groups[group] = append(groups[group], current)
			seen[shape]++
		}
	}

	return groups
}

// rewrite returns the setting after calling replace on each string that could be a host value, in a fixed order.
func (s setting) rewrite(replace func(key, text string) string) setting {
	var visit func(field string, value any) any

	visit = func(field string, value any) any {
		switch typed := value.(type) {
		case []any:
			for i, item := range typed {
				typed[i] = visit(field, item)
			}
		case map[string]any:
			for _, name := range slices.Sorted(maps.Keys(typed)) {
				typed[name] = visit(name, typed[name])
			}
		case string:
			if key := s.keyFor(field); key != "" && typed != unnamedValues && (values.Field{}).Accepts(typed) == nil {
				return replace(key, typed)
			}
		}

		return value
	}

	var documents any

	_ = decode(s.documents, &documents) // asJSON has encoded them.
	s.documents = asJSON(visit("", documents))

	return s
}

// keyFor returns the key of the value that a field of the setting can take, or "".
func (s setting) keyFor(field string) string {
	switch {
	case field == "name" && s.under(namedAfterLink...):
		return "link"
	case field != "kind" && s.under(nodeMetadata...):
		return keyInName.FindString(path.Base(field))
	default:
		return valueKeys[field]
	}
}

// sharedText returns one template for the variants' strings at a position. It stores what differs as host values.
func sharedText(group []variant, position int, key string) string {
	for _, generalize := range []func(m *Member, text string) string{keepText, byHostName, byHostAddress} {
		if shared, ok := commonForm(group, position, generalize); ok {
			return shared
		}
	}

	// If the texts differ only within their first quotes, only that part becomes a value. A newline marks its place.
	frame, framed := commonForm(group, position, func(_ *Member, text string) string { return firstQuoted.ReplaceAllString(text, "$1\n$3") })
	if !framed {
		frame = "\n"
	}

	before, after, _ := strings.Cut(frame, "\n")
	byMember := map[*Member]string{}

	for _, each := range group {
		byMember[each.member] = strings.TrimSuffix(strings.TrimPrefix(each.texts[position], before), after)
	}

	if _, err := net.ParseMAC(byMember[group[0].member]); err == nil {
		key = "mac"
	}

	return before + placeholder(values.HostKey+storeValues(key, byMember)) + after
}

// commonForm returns the form of a string if it is the same for all variants.
func commonForm(group []variant, position int, form func(m *Member, text string) string) (string, bool) {
	first := form(group[0].member, group[0].texts[position])

	return first, !slices.ContainsFunc(group, func(each variant) bool { return form(each.member, each.texts[position]) != first })
}

func keepText(_ *Member, text string) string { return text }

func byHostName(m *Member, text string) string {
	if text == m.Name {
		return placeholder(values.HostName)
	}

	return text
}

func byHostAddress(m *Member, text string) string {
	if address, _, _ := strings.Cut(text, "/"); address == m.Address && address != "" {
		return placeholder(values.HostAddress) + strings.TrimPrefix(text, address)
	}

	return text
}

func placeholder(name string) string { return "$(" + name + ")" }

// storeValues stores each host's value under name, or under name2 and so on if that is in use. It returns the key.
func storeValues(name string, byMember map[*Member]string) string {
	isTaken := func(key string) bool {
		return slices.ContainsFunc(slices.Collect(maps.Keys(byMember)), func(m *Member) bool { return m.values[key] != "" && m.values[key] != byMember[m] })
	}

	key := name
	for number := 2; isTaken(key); number++ {
		key = fmt.Sprint(name, number)
	}

	for m, value := range byMember {
		m.values[key] = value
	}

	return key
}
