// SPDX-License-Identifier: Apache-2.0

package nodeops

import (
	"bytes"
	"slices"
	"strings"

	"github.com/maesh-dev/ichor/internal/machineconfig"
	"github.com/maesh-dev/ichor/internal/text/prose"
	"github.com/maesh-dev/ichor/internal/version"
)

// ISCSIExtension is the name of the system extension with the iSCSI initiator.
const ISCSIExtension = "iscsi-tools"

// UsesISCSI reports whether a machine's schematic has the iSCSI initiator, or its config prepares for Longhorn. A schematic ID alone does
// not show its extensions.
func UsesISCSI(settings machineconfig.Talos, config []byte) bool {
	isInitiator := func(extension string) bool { return strings.HasSuffix(extension, ISCSIExtension) }

	return settings.Schematic != nil && slices.ContainsFunc(settings.Schematic.Extensions, isInitiator) || bytes.Contains(config, []byte("/longhorn"))
}

// ReleasesAhead returns the Talos releases that a node is to be upgraded to: its target, and those on its upgrade path.
func ReleasesAhead(current, target System, stops []Versions) []version.Talos {
	running, _ := version.ParseTalos(current.Version) // the assessment reports an invalid version
	last, _ := version.ParseTalos(target.Version)

	var releases []version.Talos

	for _, stop := range append(slices.Clone(stops), Versions{Talos: last}) {
		if stop.Talos.Compare(running) > 0 && !slices.ContainsFunc(releases, stop.Talos.Equal) {
			releases = append(releases, stop.Talos)
		}
	}

	return releases
}

// WithPath adds the upgrade path to a plan, with warnings about the releases ahead and about workers that nothing would replace.
func (p Plan) WithPath(path *Path, machines []Machine) Plan {
	p.Path = path.Route

	var (
		problems []string
		lost     []string
	)

	for i := range machines {
		m := &machines[i]
		if !m.ControlPlane && m.Unavailable && !m.Leased {
			lost = append(lost, m.Name)
		}

		if !m.Assessment.UsesISCSI || !m.Assessment.Outdated() && len(path.Hops) == 0 {
			continue
		}

		for _, release := range ReleasesAhead(m.Assessment.Current, m.Assessment.Target, path.Stops(m.Name)) {
			if problem := version.ISCSIProblem(release); problem != "" && !slices.Contains(problems, problem) {
				problems = append(problems, problem)
			}
		}
	}

	slices.Sort(problems)

	if len(lost) > 0 && path.controlPlaneLags {
		problems = append(problems, "Cluster API replaces no worker until the control plane has reached its spec.version. To replace "+prose.Names(lost)+
			" now, set the Kubernetes version of the control plane, and of any MachineDeployment that is ahead, to "+path.controlPlane.String()+
			", delete the Machine, and raise the versions again once its replacement has joined")
	}

	p.Warnings = append(problems, p.Warnings...)

	return p
}
