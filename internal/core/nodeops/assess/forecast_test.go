// SPDX-License-Identifier: Apache-2.0

package assess_test

import (
	"bytes"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/siderolabs/talos/pkg/machinery/config"
	"github.com/siderolabs/talos/pkg/machinery/config/generate/secrets"

	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/nodeops/assess"
)

func TestForecastPredictsTheOperationsOfANode(t *testing.T) {
	bundle := must(secrets.NewBundle(secrets.NewFixedClock(now), config.TalosVersion1_13, secrets.WithECDSAServiceAccountKey()))

	type change = func(*assess.Subject)

	differ := func(s *assess.Subject) { s.Node.Active, s.Node.Persistent = withDebug(s.Node.Active), nil }
	stage := func(s *assess.Subject) { s.Node.Persistent = withDebug(s.Node.Active) }
	extend := func(s *assess.Subject) { s.Node.Extensions = []string{"tailscale"} }
	otherDisk := func(s *assess.Subject) { s.Input.TalosConfig.Spec.Install.Disk = "/dev/sdb" }
	kernelArgs := func(s *assess.Subject) { s.Input.TalosConfig.Spec.Install.ExtraKernelArgs = []string{"quiet"} }
	unsupported := func(s *assess.Subject) { s.Node.Version = "v1.2.0" }
	kubernetes := func(from, to string) change {
		return func(s *assess.Subject) {
			s.KubeletVersion, s.Input.Machine.KubernetesVersion = from, from
			s.Node.Active, s.Node.Persistent = must(machineconfig.Render(s.Input)).Bytes, nil
			s.Input.Machine.KubernetesVersion = to
		}
	}

	for name, test := range map[string]struct {
		changes []change
		want    string // target, effect, reboot, changed paths and problems
	}{
		"up to date":                {nil, `v1.13.9 None false \[\] \[\]`},
		"config":                    {[]change{differ}, `v1.13.9 \w+ false \[Config:/debug\] \[\]`},
		"only the renderer changed": {[]change{differ, record}, `v1.13.9 None false \[\] \[\]`},
		"staged by hand":            {[]change{stage}, `v1.13.9 Immediate false \[Config:/debug\] \[\]`},
		"config with a reboot":      {[]change{kernelArgs}, `v1.13.9 Reinstall true .*extraKernelArgs.* \[\]`},
		"config is blocked":         {[]change{kernelArgs, otherDisk}, `v1.13.9 Impossible false .*ConfigNotApplicable`},
		"config and upgrade":        {[]change{differ, raise}, `v1.14.1 Reinstall true .*Config:/debug.* \[\]`},
		"upgrade is blocked":        {[]change{raise, extend}, `v1.14.1 Impossible false .*UpgradeUnsupported.*system extensions`},
		"Kubernetes goes first":     {[]change{kubernetes("v1.31.0", "v1.35.4"), raise}, `v1.14.1 Reinstall true .*kubelet.* \[\]`},
		"Talos goes first":          {[]change{kubernetes("v1.36.0", "v1.37.0"), raise}, `v1.14.1 Reinstall true .*kubelet.* \[\]`},
		"unsupported release":       {[]change{unsupported}, `v1.2.0 Impossible false .*unsupported release`},
	} {
		subject := upToDate(bundle)
		for _, change := range test.changes {
			change(subject)
		}

		f := assess.ForecastOf(*subject)

		if got := fmt.Sprintln(f.Target, f.Effect, f.Reboot, f.Changes.Paths(), f.Problems); !regexp.MustCompile("^" + test.want).MatchString(got) {
			t.Errorf("%s: got %s", name, got)
		}
	}
}

func TestForecastRemarksThatASchedulerChangeRestartsTheAPIServer(t *testing.T) {
	subject := upToDate(must(secrets.NewBundle(secrets.NewFixedClock(now), config.TalosVersion1_13, secrets.WithECDSAServiceAccountKey())))
	subject.Input.Machine.ControlPlane = true

	desired := must(machineconfig.Render(subject.Input)).Bytes
	subject.Node.Active = bytes.Replace(desired, []byte("    scheduler:\n"), []byte("    scheduler:\n        extraArgs: {v: '2'}\n"), 1)
	subject.Node.Persistent = nil

	if remarks := fmt.Sprint(assess.ForecastOf(*subject).Remarks); !strings.Contains(remarks, "also restarts the API server") {
		t.Errorf("got %s", remarks)
	}
}
