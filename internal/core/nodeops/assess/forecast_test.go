// SPDX-License-Identifier: Apache-2.0

package assess_test

import (
	"bytes"
	"fmt"
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/assess"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// A forecast summarizes all the work that a node still needs: its final Talos, the strongest effect, whether it
// reboots, and the config paths that change. Each case changes an up-to-date worker on Talos v1.13.9 (before).
// raiseTalos requests v1.14.1 (target).
func TestForecastHasTheCombinedEffectOfAllPendingOperations(t *testing.T) {
	type change = func(*assess.Subject)

	runWithDebug := func(s *assess.Subject) {
		s.Node.Active = withDebug(s.Node.Active)
		s.Node.Persistent = nil
	}
	stageDebug := func(s *assess.Subject) { s.Node.Persistent = withDebug(s.Node.Active) }
	unlistedExtension := func(s *assess.Subject) { s.Node.Extensions = []string{"tailscale"} }
	unsupported := func(s *assess.Subject) { s.Node.Version = "v1.2.0" }
	include := func(part string) OmegaMatcher { return ContainElement(ContainSubstring(part)) }
	kubeFromTo := func(from, to string) change {
		return func(s *assess.Subject) {
			s.KubeletVersion = from
			s.Input.Machine.KubernetesVersion = from
			bootWithDesiredConfig(s)
			s.Input.Machine.KubernetesVersion = to
		}
	}

	for name, test := range map[string]struct {
		changes    []change
		finalTalos nodeops.System
		effect     configchange.Effect
		reboot     bool
		paths      OmegaMatcher
		problem    string // a regular expression, or empty for none
	}{
		"up to date":                {finalTalos: before, effect: configchange.None, paths: BeEmpty()},
		"config":                    {changes: []change{runWithDebug}, finalTalos: before, effect: configchange.Immediate, paths: ConsistOf("Config:/debug")},
		"only the renderer changed": {changes: []change{runWithDebug, recordAsRendered}, finalTalos: before, effect: configchange.None, paths: BeEmpty()},
		"staged by hand":            {changes: []change{stageDebug}, finalTalos: before, effect: configchange.Immediate, paths: ConsistOf("Config:/debug")},
		"config with a reboot":      {changes: []change{addKernelArgs}, finalTalos: before, effect: configchange.Reinstall, reboot: true, paths: include("extraKernelArgs")},
		"config is blocked":         {changes: []change{addKernelArgs, changeHostname}, finalTalos: before, effect: configchange.Impossible, problem: "ConfigNotApplicable"},
		"config and upgrade":        {changes: []change{runWithDebug, raiseTalos}, finalTalos: target, effect: configchange.Reinstall, reboot: true, paths: include("Config:/debug")},
		"upgrade is blocked":        {changes: []change{raiseTalos, unlistedExtension}, finalTalos: target, effect: configchange.Impossible, problem: "UpgradeUnsupported.*system extensions"},
		"Kubernetes goes first":     {changes: []change{kubeFromTo("v1.31.0", "v1.35.4"), raiseTalos}, finalTalos: target, effect: configchange.Reinstall, reboot: true, paths: include("kubelet")},
		"Talos goes first":          {changes: []change{kubeFromTo("v1.36.0", "v1.37.0"), raiseTalos}, finalTalos: target, effect: configchange.Reinstall, reboot: true, paths: include("kubelet")},
		"unsupported release":       {changes: []change{unsupported}, finalTalos: nodeops.System{Version: "v1.2.0"}, effect: configchange.Impossible, problem: "unsupported release"},
	} {
		t.Run(name, func(t *testing.T) {
			subject := upToDate(bundle)
			for _, change := range test.changes {
				change(subject)
			}

			g := NewWithT(t)
			f := assess.ForecastOf(*subject)
			g.Expect(f).To(And(HaveField("Target.String()", test.finalTalos.String()), HaveField("Effect", test.effect), HaveField("Reboot", test.reboot)), name)

			if test.problem == "" {
				g.Expect(f.Problems).To(BeEmpty(), name)
				g.Expect(f.Changes.Paths()).To(test.paths, name)
			} else {
				g.Expect(fmt.Sprint(f.Problems)).To(MatchRegexp(test.problem), name)
			}
		})
	}
}

func TestForecastRemarksThatASchedulerChangeRestartsTheAPIServer(t *testing.T) {
	subject := upToDate(bundle)
	subject.Input.Machine.ControlPlane = true

	desired := must(machineconfig.Render(subject.Input)).Bytes
	subject.Node.Active = bytes.Replace(desired, []byte("    scheduler:\n"), []byte("    scheduler:\n        extraArgs: {v: '2'}\n"), 1)
	subject.Node.Persistent = nil

	check.Contains(t, fmt.Sprint(assess.ForecastOf(*subject).Remarks), "also restarts the API server")
}
