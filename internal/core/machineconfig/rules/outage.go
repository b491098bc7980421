// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/go-openapi/jsonpointer"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/runtime"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
)

func (m *Machine) outages(documents []config.Document) []Finding {
	return slices.Concat(
		tag(KubeletSysctl, m.unlessRunning(m.protectedSysctls, documents)),
		tag(KubeletMount, m.unlessRunning(m.harmfulMounts, documents)),
		tag(ClusterSubnets, m.unlessRunning(m.unusableSubnets, documents)),
		tag(Firewall, m.unlessRunning(m.closedPorts, documents)),
		tag(EndpointPort, m.unlessRunning(m.wrongAPIPort, documents), m.movedAPIPort(documents)),
		tag(EndpointVIP, m.lostVIP(documents)),
		tag(TokenIssuer, m.droppedIssuer(documents)),
		tag(KubePrism, m.lostKubePrism(documents)),
		tag(PinnedDigest, m.retaggedDigests(documents)),
		tag(RegistryPull, m.unlessRunning(m.failingPulls, documents)),
		tag(ContainerdConfig, m.unlessRunning(m.badContainerdParts, documents)),
		tag(WholeDiskSelector, m.unlessRunning(wholeDiskSelectors, documents)),
	)
}

// unlessRunning runs a check, and turns its enforced findings into warnings if the node already runs with them, or if
// the config is only shown. Findings are compared by Err, so a check must put varying values in Advice.
func (m *Machine) unlessRunning(check func([]config.Document) []Finding, documents []config.Document) []Finding {
	findings := check(documents)
	if len(findings) == 0 {
		return nil
	}

	var running []Finding
	if m.Running != nil {
		running = check(m.Running)
	}

	isNew := !m.Descriptive || m.Running != nil || m.FirstInstall

	for i, found := range findings {
		alreadyRuns := slices.ContainsFunc(running, func(each Finding) bool { return each.Err.Error() == found.Err.Error() })
		findings[i].Enforced = found.Enforced && isNew && !alreadyRuns
	}

	return findings
}

// reviewedOffline reports whether manifests are under review without a node's config. Their cluster may be running.
func (m *Machine) reviewedOffline() bool { return m.Proposed && m.Running == nil }

// kubeletSysctls are what the kubelet requires with protectKernelDefaults (container manager, setupKernelTunables).
var kubeletSysctls = map[string]int{
	"vm/overcommit_memory":      1,
	"vm/panic_on_oom":           0,
	"kernel/panic":              10,
	"kernel/panic_on_oops":      1,
	"kernel/keys/root_maxkeys":  1_000_000,
	"kernel/keys/root_maxbytes": 25_000_000,
}

// protectedSysctls finds sysctls with which the kubelet exits at its next start. Only containers skip that check.
func (m *Machine) protectedSysctls(documents []config.Document) []Finding {
	if mode(m.Platform).InContainer() || isFalse(documents, kubeletComponent, "protect-kernel-defaults") {
		return nil
	}

	byName := map[string]Finding{}

	check := func(id merge.ID, pointer string, sysctls map[string]string) {
		for _, key := range slices.Sorted(maps.Keys(sysctls)) {
			name := kernelParameter(key)
			required, protected := kubeletSysctls[name]

			// The kernel rejects a value that is not a number, which leaves the default in place.
			value, err := strconv.ParseInt(strings.TrimSpace(sysctls[key]), 0, 64)
			if !protected || err != nil || value == int64(required) {
				delete(byName, name) // A harmless value in the document overrides a harmful legacy one.

				continue
			}

			byName[name] = Finding{Document: id, Field: pointer + "/" + jsonpointer.Escape(key), Enforced: true, Err: fmt.Errorf(
				"the kubelet exits at its next start unless %s is %d: remove the setting", strings.ReplaceAll(name, "/", "."), required)}
		}
	}

	// The document takes precedence over the legacy field.
	machine, _ := merge.Legacy(documents)
	check(legacyID, "/machine/sysctls", machine.MachineSysctls)

	if document, ok := merge.Find[*runtime.SysctlConfigV1Alpha1](documents); ok {
		check(merge.IDOf(document), "/params", document.Params)
	}

	findings := slices.Collect(maps.Values(byName))
	sortFindings(findings)

	return findings
}

// flagOf returns the location and values of a flag in a component's extraArgs.
func flagOf(documents []config.Document, of component, name string) (address, []string) {
	for _, document := range documents {
		if args, ok := of.modern(document); ok {
			return address{merge.IDOf(document), "/extraArgs/" + name}, args.ToMap()[name]
		}
	}

	return address{legacyID, of.legacyPointer + name}, of.legacy(merge.Legacy(documents)).ToMap()[name]
}

// lastValue returns the value with which a flag takes effect, or "".
func lastValue(documents []config.Document, of component, name string) string {
	if _, values := flagOf(documents, of, name); len(values) > 0 {
		return values[len(values)-1]
	}

	return ""
}

func isFalse(documents []config.Document, of component, name string) bool {
	value, err := strconv.ParseBool(lastValue(documents, of, name))

	return err == nil && !value
}

// manifestConfig returns the control-plane config that decides the CNI and kube-proxy: documents, a peer's, or nil.
func (m *Machine) manifestConfig(documents []config.Document) []config.Document {
	if m.ControlPlane {
		return documents
	}

	if configs := m.ControlPlanes(); len(configs) > 0 {
		return configs[0]
	}

	return nil
}
