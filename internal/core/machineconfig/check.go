// SPDX-License-Identifier: Apache-2.0

package machineconfig

import (
	"errors"
	"slices"
	"strings"
	"sync"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/apiendpoint"
	"github.com/maesh-dev/ichor/internal/core/lists"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
)

// platform returns the platform that the config is validated for.
func (r *render) platform() bootstrapv1.Platform {
	switch spec := r.in.TalosConfig.Spec; {
	case spec.Platform != "":
		return spec.Platform
	case spec.Install.Disk != "" || spec.Install.DiskSelector != "", r.bootsMetalImage():
		return bootstrapv1.PlatformMetal
	default:
		return bootstrapv1.PlatformCloud
	}
}

// addressing reports whether the platform or a kernel argument may give the machine an address, or only the config can.
func (r *render) addressing() rules.Addressing {
	_, onHost := r.in.Machine.Labels[infrastructurev1.HostLabel]
	platform := r.settings.Installer.Platform

	switch schematic := r.settings.Schematic; {
	case r.platform() != bootstrapv1.PlatformMetal, schematic != nil && rules.ConfiguresIP(schematic.ExtraKernelArgs):
		return rules.AddressedElsewhere
	case onHost && (platform == "" || platform == metalPlatform):
		return rules.AddressedByConfig
	default:
		return rules.AddressingUnknown
	}
}

// check validates the merged config, records the warnings, and returns all errors, each with the object that caused it.
func (r *render) check(merged *merge.Config) error {
	talos, err := r.talos()
	if err != nil {
		return err
	}

	r.machine = rules.Machine{
		Talos: talos, Contract: r.in.Contract, KubernetesVersion: r.in.Machine.KubernetesVersion, ControlPlane: r.in.Machine.ControlPlane,
		Platform: r.platform(), Base: r.provider.Documents(), Policy: rules.Policy{Strict: r.in.Strict},
		Endpoint: apiendpoint.InUse(r.in.Cluster), Running: r.in.runningDocuments(), FirstInstall: r.in.FirstInstall,
		Proposed: r.in.Proposed, Descriptive: r.in.Descriptive, HadVIP: r.hadVIP, ControlPlanes: sync.OnceValue(r.otherControlPlanes),
		SoleControlPlane: soleControlPlane(r.in.Cluster), SoleMachine: soleMachine(r.in.Cluster),
		Namesake: r.machineWithNodeName, Addressing: r.addressing(), Documents: r.documents, TalosAssumed: r.talosVersion() == "",
	}

	if r.in.Machine.Kind == KindMachinePool {
		r.machine.Pool = r.in.Machine.Name
	}

	if config := r.in.ClusterConfig; config != nil {
		r.machine.KubePrismPort = config.Spec.Network.KubePrismPort
		r.machine.Registries = registryHosts(config)
	}

	if schematic := r.settings.Schematic; schematic != nil {
		r.machine.Extensions = schematic.Extensions
	}

	for _, patch := range r.patches {
		r.machine.Policy.Allowed = append(r.machine.Policy.Allowed, patch.policy.Allowed...)
	}

	findings, talosWarnings := r.machine.Check(merged)

	if blocking := r.blocking(findings); len(blocking) > 0 {
		return errors.Join(r.attributeAll(blocking)...)
	}

	r.describe(findings)

	for _, warning := range talosWarnings {
		// A deprecated field is correct on Talos releases without its replacement. rules.OldForms covers the other versions.
		if !strings.Contains(warning, "deprecated") {
			r.warn(Source{}, rules.Finding{Rule: rules.TalosWarning, Err: errors.New("Talos warns: " + warning)})
		}
	}

	return nil
}

// blocking returns the findings that are errors. A rule that one patch allows still blocks if another patch breaks it.
func (r *render) blocking(findings []rules.Finding) []rules.Finding {
	var blocking, overridden []rules.Finding

	for _, found := range findings {
		if r.machine.Policy.Blocks(found) {
			blocking = append(blocking, found)
		} else if (rules.Policy{Strict: r.in.Strict}).Blocks(found) {
			overridden = append(overridden, found)
		}
	}

	for i, culprit := range r.culprits(overridden, r.findings) {
		if culprit < 0 || r.allowedWithPort(overridden[i]) {
			continue
		}

		if patch := r.edits[culprit].patch; patch != nil && !slices.Contains(patch.policy.Allowed, overridden[i].Rule) {
			blocking = append(blocking, overridden[i])
		}
	}

	return r.dropFindingsInUse(blocking)
}

// allowedWithPort reports whether found is a mismatch between the endpoint's port and the API server's, and the patch
// that sets the latter allows it. The finding itself may be blamed on a later patch, which adds the virtual IP.
func (r *render) allowedWithPort(found rules.Finding) bool {
	if found.Rule != rules.EndpointPort {
		return false
	}

	setter := r.setters()[address{found.Document, found.Field}]

	edit := lists.First(r.edits, func(each edit) bool { return each.patch != nil && each.source == setter })

	return edit.patch != nil && slices.Contains(edit.patch.policy.Allowed, found.Rule)
}

// dropFindingsInUse drops the enforced findings whose cause other nodes run or may have run, so that a running cluster
// can still replace its machines.
func (r *render) dropFindingsInUse(findings []rules.Finding) []rules.Finding {
	accepted := func(found rules.Finding) bool { return accepts(r.patches, found.Rule, Source{}) }
	if len(r.in.InUse) == 0 && !slices.ContainsFunc(findings, accepted) {
		return findings
	}

	var kept []rules.Finding

	for i, culprit := range r.culprits(findings, r.settledFindings) {
		cause := ObjectKey{Kind: KindCluster, Name: r.in.Cluster.Name}
		if culprit >= 0 {
			cause = ObjectKey{Kind: r.edits[culprit].source.Kind, Name: r.edits[culprit].source.Name}
		}

		inUse := findings[i].Enforced && r.in.InUse[cause] && r.sharedWithJoinedNode(findings[i])
		if !inUse && !r.mayHaveRun(findings[i], cause) && !r.acceptedAsRunning(findings[i], cause) {
			kept = append(kept, findings[i])
		}
	}

	return kept
}

// findings checks a partly merged config exhaustively, so that an error that a later edit fixes hides no others.
func (r *render) findings(merged *merge.Config) []rules.Finding {
	machine := r.machine
	machine.Exhaustive = true
	findings, _ := machine.Check(merged)

	return findings
}

// describe records findings as warnings on the object that last set each field, which is much cheaper than culprits.
func (r *render) describe(findings []rules.Finding) {
	if len(findings) == 0 {
		return
	}

	setters := r.setters()

	for _, found := range findings {
		r.warn(setters[address{found.Document, found.Field}], withConflictSource(found, setters))
	}
}

// withConflictSource adds to a finding the source of the field that it conflicts with, unless that is its own source.
func withConflictSource(found rules.Finding, setters map[address]Source) rules.Finding {
	id, pointer := found.Twin()
	if other, ok := setters[address{id, pointer}]; ok && other != setters[address{found.Document, found.Field}] {
		found.Advice = "the other one is set in the " + other.String()
	}

	return found
}

// setters replays the edits and returns, for each field, the source that last set it or anything below it.
func (r *render) setters() map[address]Source {
	setters := map[address]Source{}
	replay := merge.New(r.provider)

	for _, each := range r.edits {
		// The same edits have already succeeded once.
		_ = each.apply(replay, func(change merge.Change) {
			// Visit the field and each of its parents.
			for end := len(change.Pointer); change.Op == merge.OpSet && end >= 0; end = strings.LastIndexByte(change.Pointer[:end], '/') {
				setters[address{change.ID, change.Pointer[:end]}] = each.source
			}
		})
	}

	return setters
}
