// SPDX-License-Identifier: Apache-2.0

package rules

import (
	_ "embed"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/k8s"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// From Kubernetes fileCheckedAloneMinor on, the kubelet checks its config file's gates before flags override them.
const fileCheckedAloneMinor = 32

//go:embed featuregates.txt
var gateTable string

// gateRows maps each gate to its state in the minor versions that the row GATE lists.
var gateRows = sync.OnceValue(func() map[string][]string {
	rows := map[string][]string{}

	for line := range strings.Lines(gateTable) {
		if cells := strings.Fields(line); cells[0] != "#" {
			rows[cells[0]] = cells[1:]
		}
	}

	return rows
})

// gateState returns a gate's entry in the table, such as "removed" or the value that it is locked to, and the minor
// version since which that holds. Both are empty for an unknown gate or version, and for a pre-release.
func gateState(name string, kubernetes version.Kubernetes) (state, since string) {
	minors, states := gateRows()["GATE"], gateRows()[name]
	column := slices.Index(minors, fmt.Sprintf("1.%d", kubernetes.Minor()))
	preRelease := strings.Contains(kubernetes.Number(), "-")

	if column < 0 || states == nil || preRelease {
		return "", ""
	}

	for column > 0 && states[column-1] == states[column] {
		column--
	}

	return states[column], minors[column]
}

// gateSetting is where a config sets a feature gate, and to what.
type gateSetting struct {
	address
	name, value string
}

// rejectedGates finds removed or locked feature gates with which a component would not start. One table serves all
// components, because each also rejects a gate that it does not have. If the image's tag has no version, the version is
// only assumed, so the findings are warnings.
func (m *Machine) rejectedGates(documents []config.Document, image componentImage, args arguments) []Finding {
	configured := configuredGates(documents, image.section())
	flagged := flaggedGates(args)
	if len(configured) == 0 && len(flagged) == 0 {
		return nil
	}

	var findings []Finding

	kubernetes := m.versionOf(image)
	_, versionKnown := image.pinned()

	switch {
	case image.id.Kind == k8s.KubeProxyConfig:
		flagged = nil // with a config file, kube-proxy ignores the flag
	case kubernetes.Minor() < fileCheckedAloneMinor:
		// Before that version, a flag overrides the config file's gate before the kubelet checks it.
		maps.DeleteFunc(configured, func(name string, _ gateSetting) bool { return flagged[name].name != "" })
	}

	for _, gate := range slices.Concat(byName(configured), byName(flagged)) {
		state, since := gateState(gate.name, kubernetes)
		enabled, err := strconv.ParseBool(gate.value)
		lockedToOther := err == nil && state == strconv.FormatBool(!enabled)

		switch {
		case state == "removed":
			findings = append(findings, wouldNotStart(gate.address, versionKnown, "%s has removed the feature gate %s", since, gate.name))
		case lockedToOther && !args.has("emulated-version"): // emulating an older version unlocks a gate
			findings = append(findings, wouldNotStart(gate.address, versionKnown, "%s has locked the feature gate %s to %s", since, gate.name, state))
		}
	}

	return findings
}

func byName(gates map[string]gateSetting) []gateSetting {
	return slices.SortedFunc(maps.Values(gates), func(a, b gateSetting) int { return strings.Compare(a.name, b.name) })
}

// flaggedGates returns the last value of each gate in a component's flags.
func flaggedGates(args arguments) map[string]gateSetting {
	const flag = "feature-gates"

	gates := map[string]gateSetting{}

	for _, item := range args.items(flag) {
		name, value, _ := strings.Cut(strings.TrimPrefix(item, "kube:"), "=")
		name = strings.TrimSpace(name)
		gates[name] = gateSetting{address{args.document, args.pointer + flag}, name, strings.TrimSpace(value)}
	}

	return gates
}

// configuredGates returns the feature gates in the config file of the kubelet or kube-proxy.
func configuredGates(documents []config.Document, section address) map[string]gateSetting {
	var file map[string]any

	field := "config"

	if kubelet, ok := merge.Find[*k8s.KubeletConfigV1Alpha1](documents); ok && section.id.Kind == k8s.KubeletConfig {
		file = kubelet.ExtraConfig()
	}

	if proxy, ok := merge.Find[*k8s.KubeProxyConfigV1Alpha1](documents); ok && section.id.Kind == k8s.KubeProxyConfig {
		file = proxy.Config()
	}

	if machine, _ := merge.Legacy(documents); section == legacyKubelet {
		file = machine.MachineKubelet.ExtraConfig()
		field = "extraConfig"
	}

	gates := map[string]gateSetting{}
	values, _ := file["featureGates"].(map[string]any)

	for name, value := range values {
		gates[name] = gateSetting{address{section.id, section.pointer + field + "/featureGates/" + name}, name, fmt.Sprint(value)}
	}

	return gates
}
