// SPDX-License-Identifier: Apache-2.0

package up

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"
	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/cli/upstate/consent"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// explain returns the last lines of a run that cannot finish: the causes, where the change comes from, and what to do.
func (f *follower) explain(ctx context.Context, lines progress) string {
	withCauses := progress(xslices.Map(lines, func(l line) line {
		l.detail = prose.JoinNonEmpty(". ", l.cause, l.detail)

		return l
	}))

	if message := f.run.latest.lostQuorum(); message != "" {
		return lines.with(down).String() + "\n" + f.run.forFolder(f.run.latest.hostNamer()(message))
	}

	parts := []string{withCauses.String()}

	if m, state := f.run.latest.stoppedMachine(); m != nil {
		parts = append(parts, f.run.Folder.describeOrigins(f.originsOf(ctx, m, state)), f.remedies(m, state))
	}

	if slices.ContainsFunc(lines, func(l line) bool { return l.manual }) {
		parts = append(parts, fmt.Sprintf("To change a label or an annotation that is not in the folder, run '%s', "+
			"and use kubectl with the kubeconfig that it prints", prose.ShellWords("clusterctl-ichor", "up", f.run.Folder.Path, "--watch")))
	}

	return prose.JoinNonEmpty("\n", parts...)
}

// stoppedMachine returns the first Machine whose operation has failed or is stuck, or nil.
func (s snapshot) stoppedMachine() (*clusterv1.Machine, nodeops.State) {
	for i := range s.machines {
		// The plan reports an unreadable state.
		if state, _ := nodeops.StateOf(&s.machines[i]); state.Failed() || (state.Record.Stuck && !state.OutOfService()) {
			return &s.machines[i], state
		}
	}

	return nil, nodeops.State{}
}

// remedies lists what the user can do after a failure, safest first. A stuck node's status line has its own advice.
func (f *follower) remedies(m *clusterv1.Machine, state nodeops.State) string {
	up := prose.ShellWords("clusterctl-ichor", "up", f.run.Folder.Path)
	if state.Record.Stuck {
		return "Ichor takes no further step until you run '" + up + "' again"
	}

	lines := []string{fmt.Sprintf("Do one of the following, and then run '%s' again:", up)}

	if state.Failure.NewImages {
		lines = append(lines, "Choose a later patch release of Kubernetes. Do not go back, because some components may already run the new one")
	} else if !state.Failure.Kind.OnRequest() {
		lines = append(lines, "Correct or revert the edit. If you delete an object, add --prune")
	}

	lines = append(lines, "If you have fixed the cause elsewhere, run "+state.Failure.RetryAdvice(consent.HostOf(m)))

	const lastResort = "As a last resort, to apply the change whatever it breaks, run "

	switch id := f.run.latest.plan.InsistID; {
	case id == "":
	case f.forever: // The ID can change while the run goes on.
		lines = append(lines, lastResort+"the accept command from "+prose.Command("plan"))
	default:
		lines = append(lines, lastResort+prose.Command("accept", id))
	}

	return f.run.forFolder(strings.Join(lines, "\n  - "))
}

// originsOf returns the objects that have led to a Machine's failed or stuck operation, as far as they are known.
func (f *follower) originsOf(ctx context.Context, m *clusterv1.Machine, state nodeops.State) []manifest.Ref {
	kind := state.Failure.Kind
	goal := state.Failure.Goal
	if !state.Failed() {
		kind = state.Record.Work.Kind
		goal = state.Record.Work.Goal
	}

	switch {
	case kind == nodeops.KindUpgrade:
		if config := f.run.Folder.Set.ClusterConfigOf(f.run.Folder.Cluster); config != nil {
			return []manifest.Ref{manifest.RefTo(machineconfig.KindTalosClusterConfig, config)}
		}
	case goal == state.History.Trial.Goal:
		return f.originsOfTrial(ctx, m, &state.History.Trial)
	}

	return nil
}

// originsOfTrial returns the objects that caused a Machine's last config change. It compares with the previous config,
// which a Secret keeps, because the node may be unreachable or may still have the change.
func (f *follower) originsOfTrial(ctx context.Context, m *clusterv1.Machine, trial *nodeops.Trial) []manifest.Ref {
	kept := &corev1.Secret{}
	ignore := func(string) {}

	set, err := manifest.LoadLive(ctx, f.run.reader, m.Namespace, ignore)
	if err != nil || f.run.reader.Get(ctx, client.ObjectKey{Namespace: m.Namespace, Name: nodeops.KeptSecretName(m.Name)}, kept) != nil {
		return nil
	}

	for _, subject := range analysis.NewFindings(set).Subjects(ignore) {
		for _, config := range kept.Data {
			if f.run.latest.machineOf(subject.Ref) == m && nodeops.Hash(config) == trial.LastGoodConfig {
				return analysis.Origins(set, subject, config, trial.Inputs)
			}
		}
	}

	return nil
}

// describeOrigins names the objects behind a change, with their files. It omits generated Machines and TalosConfigs.
func (f *Folder) describeOrigins(origins []manifest.Ref) string {
	var names []string

	for _, ref := range origins {
		if object := f.Set.Object(ref); object != nil {
			names = append(names, fmt.Sprintf("%s %s (%s:%d)", ref.Kind, ref.Name, manifest.DisplayName(object.File), object.Line))
		} else if ref.Kind != machineconfig.KindMachine && ref.Kind != machineconfig.KindTalosConfig {
			names = append(names, fmt.Sprintf("%s %s (not in the folder)", ref.Kind, ref.Name))
		}
	}

	if len(names) == 0 {
		return ""
	}

	return "The change comes from " + prose.Names(names)
}
