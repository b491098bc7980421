// SPDX-License-Identifier: Apache-2.0

package model_test

import (
	"slices"

	"github.com/maesh-dev/ichor/internal/nodeops"
	"github.com/maesh-dev/ichor/internal/nodeops/health"
	"github.com/maesh-dev/ichor/internal/nodeops/steps"
)

// assess is the model's substitute for assess.Assess, which needs real machine configs. It chooses the node's next operation with the same
// priorities.
func (n *node) assess() nodeops.Assessment {
	if !n.answers() {
		return nodeops.Assessment{Problem: nodeops.Blocked("NodesUnknown", "the node is unreachable")}
	}

	desired := n.wantConfig.bytes()
	a := nodeops.Assessment{
		Current: nodeops.System{Version: n.image}, Target: nodeops.System{Version: n.wantImage},
		Goals:  map[nodeops.Kind]string{nodeops.KindUpgrade: n.wantImage, nodeops.KindConfig: string(desired), nodeops.KindReboot: n.wantReboot},
		InSync: n.active == n.wantConfig && n.persistent == n.wantConfig,
	}

	armed := n.state.History.Armed
	configNeedsReboot := n.active.files != n.nextStage(n.wantConfig).files

	switch {
	case armed != nil && armed.BootID == n.bootID() && (a.InSync || configNeedsReboot):
		a.Work = armed.Work
	case !a.InSync:
		a.Work, a.Config = n.configWork(n.wantConfig), n.nextStage(n.wantConfig).bytes()

		if slices.ContainsFunc(n.kept, n.revertsTo) {
			a.Work.Purpose = nodeops.PurposeRevert
		}
	case a.Outdated():
		a.Work = nodeops.Work{
			Kind: nodeops.KindUpgrade, Goal: n.wantImage, Key: n.wantImage, Signature: n.wantImage, Summary: "upgrade Talos to " + n.wantImage,
			Impact: nodeops.ImpactReboot, Installer: installerTag + n.wantImage, Target: a.Target,
		}

		if n.cluster.legacyUpgrades {
			a.Work.Impact = nodeops.ImpactLegacyUpgrade
		}
	case n.wantReboot != "" && n.wantReboot != n.state.History.Rebooted:
		a.Work = nodeops.Work{Kind: nodeops.KindReboot, Goal: n.wantReboot, Key: n.wantReboot, Signature: n.wantReboot, Summary: "reboot on request", Impact: nodeops.ImpactReboot}
	}

	o := steps.Operation{State: n.state, Verdict: n.cluster.verdict, Orders: n.cluster.verdict.Orders[n.name]}
	if o.TakesBack() && !a.Supersedes(nodeops.KindConfig, n.state.History.Trial.Goal) {
		n.takeBack(&a)
	}

	return a
}

func (n *node) takeBack(a *nodeops.Assessment) {
	trial := &n.state.History.Trial
	configs := append([]machineConfig{n.active}, n.kept...)

	i := slices.IndexFunc(configs, func(c machineConfig) bool { return nodeops.Hash(c.bytes()) == trial.Previous })
	n.cluster.never(i < 0, "the last good config of %s was not kept", n.name)

	if a.TakenBack = i <= 0; a.TakenBack {
		return
	}

	a.Work, a.Config, a.InSync = n.configWork(configs[i]), n.nextStage(configs[i]).bytes(), false
	a.Work.Goal, a.Work.Purpose, a.Work.Probes = trial.Goal, nodeops.PurposeTakeBack, nil
	a.Work.Summary = "take back: " + a.Work.Summary
}

// revertsTo reports whether every change in the next stage restores a value from kept, a previous config of the node.
func (n *node) revertsTo(kept machineConfig) bool {
	restores := func(active, desired, previous string) bool { return desired == active || desired == previous }

	stage := n.nextStage(n.wantConfig)

	return restores(n.active.sysctl, stage.sysctl, kept.sysctl) && restores(n.active.apiServer, stage.apiServer, kept.apiServer) &&
		restores(n.active.firewall, stage.firewall, kept.firewall) && restores(n.active.files, stage.files, kept.files)
}

// nextStage returns the next config to apply. A firewall change is tried alone, before anything restarts.
func (n *node) nextStage(target machineConfig) machineConfig {
	if n.active.firewall == target.firewall {
		return target
	}

	stage := n.active
	stage.firewall = target.firewall

	return stage
}

func (n *node) configWork(target machineConfig) nodeops.Work {
	stage := n.nextStage(target)
	work := nodeops.Work{Kind: nodeops.KindConfig, Goal: string(target.bytes()), ConfigHash: nodeops.Hash(stage.bytes())}

	switch {
	case n.active.firewall != stage.firewall:
		work.Summary, work.Impact, work.Probes = "change the firewall", nodeops.ImpactNetwork, []string{trafficProbe}
	case n.active.files != stage.files:
		work.Summary, work.Impact = "change files with a reboot", nodeops.ImpactReboot
	case n.active.apiServer != stage.apiServer:
		work.Summary, work.Manifests = "change the API server", []string{"kube-proxy"}
	default:
		work.Summary, work.Impact = "change a sysctl", nodeops.ImpactLight
	}

	work.Key = work.ConfigHash + work.Summary
	work.Signature = work.Goal + work.Summary
	work.Change = nodeops.Change{Revision: n.cluster.revision(), Paths: work.Summary}

	return work
}

const trafficProbe = "traffic"

func (n *node) trafficCheck() health.Check {
	check := health.Check{Name: trafficProbe, Probe: true}

	switch {
	case n.cluster.probesSkipped:
		check.Skipped = "the manager has no route"
	case n.active.firewall == blocksPods, n.active.firewall == blocksEtcd:
		check.Problem = "the node blocks new connections"
	}

	return check
}
