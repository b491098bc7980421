// SPDX-License-Identifier: Apache-2.0

package executor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/cluster-api/util"
	ctrl "sigs.k8s.io/controller-runtime"

	"github.com/maesh-dev/ichor/controlplane/reconcilers/nodeoperations/probes"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
	"github.com/maesh-dev/ichor/internal/core/version"
)

type imagePuller struct{ *operation }

// pull pulls the images of the work and tests the time servers, before the node is disrupted. afresh first removes the images of a failed attempt.
func (o imagePuller) pull(ctx context.Context, afresh bool) error {
	needs, err := o.neededImages()
	if err != nil {
		return err
	}

	if err := o.pullWithPeers(ctx, needs, afresh); err != nil {
		return err
	}

	if needs.TimeServer {
		return o.requireTimeServer(ctx)
	}

	if o.facts.State.Record.Work.Component == configchange.APIServer.String() {
		if err := o.reportRemovedAPIs(ctx); err != nil {
			ctrl.LoggerFrom(ctx).Error(err, "Failed to check whether clients use APIs that the new Kubernetes version removes; continuing")
		}
	}

	return nil
}

// pullWithPeers pulls the node's own images. At the start of a Kubernetes upgrade, and after a failed attempt, the other control-plane nodes pull
// theirs at the same time, so that a missing image cannot stop the upgrade midway.
func (o imagePuller) pullWithPeers(ctx context.Context, own machineconfig.BootNeeds, afresh bool) (err error) {
	all := map[string]machineconfig.BootNeeds{}
	isFirst := o.facts.State.Record.Work.Component == configchange.APIServer.String() && !o.facts.Proven

	if isFirst || afresh && o.facts.Disruption.ControlPlane {
		if all, err = o.otherUpgrades(ctx); err != nil {
			return err
		}
	}

	all[o.machine.Name] = own

	var (
		machines = slices.Sorted(maps.Keys(all))
		errs     = make([]error, len(machines))
		pulls    sync.WaitGroup
	)

	for i, machine := range machines {
		pulls.Go(func() { errs[i] = o.pullFor(ctx, machine, all[machine], afresh) })
	}

	pulls.Wait()

	// This Machine's own error comes first. Without one, the first error of another Machine is returned.
	return cmp.Or(errs[slices.Index(machines, o.machine.Name)], cmp.Or(errs...))
}

func (o imagePuller) pullFor(ctx context.Context, machine string, needs machineconfig.BootNeeds, afresh bool) error {
	if afresh {
		if err := o.removeUnused(ctx, machine, needs); err != nil {
			return fmt.Errorf("failed to remove the images of the failed attempt from Machine %s: %s", machine, talos.Message(err))
		}
	}

	if image, err := o.pullImages(ctx, machine, needs); err != nil {
		return fmt.Errorf("failed to pull %s; check that the image exists and that Machine %s has access to the registry: %s%s",
			image, machine, shortPullError(talos.Message(err)), o.guessedImageNote(image))
	}

	return nil
}

// shortPullError keeps the end of a pull's error. The earlier parts repeat the image for each layer of Talos and containerd.
func shortPullError(message string) string {
	const parts = 3

	chain := strings.Split(message, ": ")

	return strings.Join(chain[max(len(chain)-parts, 0):], ": ")
}

// removeUnused removes the given images from a node, except those that its active config uses.
func (o imagePuller) removeUnused(ctx context.Context, machine string, needs machineconfig.BootNeeds) error {
	node, err := o.scope.Talos.Probe(ctx, machine)
	if err != nil {
		return err
	}

	used, err := machineconfig.BootNeedsOf(node.Active, node.Version)
	if err != nil {
		return err
	}

	for _, image := range nodeops.Without(slices.Concat(needs.SystemImages, needs.PodImages), slices.Concat(used.SystemImages, used.PodImages)) {
		if err := o.scope.Talos.RemoveImage(ctx, machine, image, slices.Contains(needs.SystemImages, image)); err != nil {
			return err
		}
	}

	return nil
}

// otherUpgrades returns the images that the other control-plane Machines need for a Kubernetes upgrade, by their names.
func (o imagePuller) otherUpgrades(ctx context.Context) (map[string]machineconfig.BootNeeds, error) {
	machines, err := o.scope.Machines(ctx)
	others := map[string]machineconfig.BootNeeds{}

	for i := range machines {
		m := &machines[i]
		if m.Name == o.machine.Name || !util.IsControlPlaneMachine(m) || !m.DeletionTimestamp.IsZero() || nodeops.SettingsFor(o.scope.TCP, m).Hold.Blocks() {
			continue
		}

		if images := o.scope.Memory.Result(m.Name).Work.Images; len(images) > 0 {
			others[m.Name] = withComponents(machineconfig.BootNeeds{}, images)
		}
	}

	return others, err
}

// guessedImageNote returns a sentence for a failed pull if Ichor has guessed the image, because it does not know the Talos release, or "".
func (o imagePuller) guessedImageNote(image string) string {
	work := &o.facts.State.Record.Work

	tags, known := version.ImageTagsOf(work.Target.Version)
	if known || work.Kind != nodeops.KindUpgrade || image == work.Installer {
		return ""
	}

	return ". Ichor does not know this release, and assumes the images of Talos " + tags.Release() + ", so a mirror needs those too"
}

// install installs the new Talos image. It pulls the images again first, because Talos deletes unused ones after an hour, and a drain can take longer.
func (o imagePuller) install(ctx context.Context, next nodeops.State) error {
	needs, err := o.neededImages()
	if err != nil {
		return err
	}

	if _, err := o.pullImages(ctx, o.machine.Name, needs); err != nil {
		return err
	}

	return o.scope.Talos.InstallUpgrade(ctx, o.machine.Name, next.Record.Work.Installer, next.Record.Work.Target.Version, o.store.once(next))
}

// neededImages returns the images of the work and, for a Talos upgrade, what the node needs to rejoin the cluster on the new version.
func (o imagePuller) neededImages() (needs machineconfig.BootNeeds, err error) {
	work := &o.facts.State.Record.Work

	if work.Kind == nodeops.KindUpgrade {
		if o.facts.Unreachable != "" {
			return needs, errors.New(o.facts.Unreachable)
		}

		needs, err = machineconfig.BootNeedsOf(o.facts.Node.Active, work.Target.Version)
	}

	if work.Installer != "" && !o.facts.State.History.InstalledUpgrade.AwaitsReboot(o.facts.Node.BootID) {
		needs.SystemImages = slices.Insert(needs.SystemImages, 0, work.Installer)
	}

	return withComponents(needs, work.Images), err
}

func withComponents(needs machineconfig.BootNeeds, images map[string]string) machineconfig.BootNeeds {
	for _, component := range slices.Sorted(maps.Keys(images)) {
		if image := images[component]; component == configchange.Kubelet.String() {
			needs.SystemImages = append(needs.SystemImages, image)
		} else {
			needs.PodImages = append(needs.PodImages, image)
		}
	}

	return needs
}

// pullImages pulls the images in order, and returns the first that fails. Talos contacts no registry for an image that the node has.
func (o imagePuller) pullImages(ctx context.Context, machine string, needs machineconfig.BootNeeds) (failed string, _ error) {
	for _, image := range slices.Concat(needs.SystemImages, needs.PodImages) {
		if err := o.scope.Talos.Pull(ctx, machine, image, slices.Contains(needs.SystemImages, image)); err != nil {
			return image, err
		}
	}

	return "", nil
}

func (o imagePuller) requireTimeServer(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 2*probes.OutboundTimeout)
	defer cancel()

	switch check, err := o.scope.Talos.CheckTimeServers(ctx, o.machine.Name); {
	case err != nil:
		return fmt.Errorf("failed to test the node's time servers: %s", talos.Message(err))
	case check.Problem != "":
		return fmt.Errorf("%s; restore access to a time server, or configure another one", check.Problem)
	default:
		return nil
	}
}

// reportRemovedAPIs emits a warning event if clients have requested APIs that the new Kubernetes version removes.
func (o imagePuller) reportRemovedAPIs(ctx context.Context) error {
	target, versionErr := version.ParseKubernetes(o.scope.ControlPlaneVersion())
	clientset, err := o.scope.Clientset(ctx)

	if err := errors.Join(versionErr, err); err != nil {
		return err
	}

	apis, err := workload.RemovedAPIs(ctx, clientset, fmt.Sprintf("1.%d", target.Minor()))
	if len(apis) > 0 {
		o.scope.Recorder.Eventf(o.scope.TCP, nil, corev1.EventTypeWarning, "RemovedAPIsInUse", "Upgrade",
			"Kubernetes %s removes APIs that clients have requested; migrate those clients: %s", target, prose.Names(apis))
	}

	return err
}
