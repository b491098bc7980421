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
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/version"
)

type imagePuller struct{ *operation }

// pull pulls the images of the work and tests the time servers, before the node is disrupted. afresh first removes the images of a failed attempt.
func (o imagePuller) pull(ctx context.Context, afresh bool) error {
	if err := o.requireServedAPIs(ctx); err != nil {
		return err
	}

	needs, err := o.neededImages(ctx)
	if err != nil {
		return err
	}

	if err := o.pullWithPeers(ctx, needs, afresh); err != nil {
		return err
	}

	if needs.TimeServer {
		return o.requireTimeServer(ctx)
	}

	return nil
}

// pullWithPeers pulls the node's own images. At the start of a Kubernetes upgrade, and after a failed attempt, the other control-plane nodes pull
// theirs at the same time, so that a missing image cannot stop the upgrade midway.
func (o imagePuller) pullWithPeers(ctx context.Context, own machineconfig.BootNeeds, afresh bool) (err error) {
	all := map[string]machineconfig.BootNeeds{}

	if o.beginsKubernetesUpgrade() || afresh && o.facts.Disruption.ControlPlane {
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
		introduced := &o.facts.State.Record.Work.Introduces
		failed := machineconfig.BootNeeds{SystemImages: slices.Concat(needs.SystemImages, introduced.System), PodImages: slices.Concat(needs.PodImages, introduced.Pod)}

		if err := o.removeUnused(ctx, machine, failed); err != nil {
			return fmt.Errorf("failed to remove the images of the failed attempt from Machine %s: %s", machine, talos.Message(err))
		}
	}

	if image, err := o.pullImages(ctx, machine, needs); err != nil {
		return fmt.Errorf("failed to pull %s; check that the image exists and that Machine %s has access to the registry: %s",
			image, machine, shortPullError(talos.Message(err)))
	}

	return nil
}

// shortPullError keeps the end of a pull's error. The earlier parts repeat the image for each layer of Talos and containerd.
func shortPullError(message string) string {
	const parts = 3

	chain := strings.Split(message, ": ")

	return strings.Join(chain[max(len(chain)-parts, 0):], ": ")
}

// removeUnused removes the given images from a node, except those that it uses or may use.
func (o imagePuller) removeUnused(ctx context.Context, machine string, needs machineconfig.BootNeeds) error {
	node, err := o.scope.Talos.Probe(ctx, machine)
	if err != nil {
		return err
	}

	used, err := machineconfig.BootNeedsOf(node.Active, version.ImagesOf(node.Version))
	if err != nil {
		return err
	}

	for _, image := range nodeops.Without(slices.Concat(needs.SystemImages, needs.PodImages), slices.Concat(used.SystemImages, used.PodImages)) {
		if mayBeUsed := func(unknown version.Image) bool { return strings.HasPrefix(image, string(unknown)+":") }; slices.ContainsFunc(used.Unknown, mayBeUsed) {
			continue
		}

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

// install installs the new Talos image. It pulls the images again first, because Talos deletes unused ones after an hour, and a drain can take longer.
func (o imagePuller) install(ctx context.Context, next nodeops.State) error {
	needs, err := o.neededImages(ctx)
	if err != nil {
		return err
	}

	if _, err := o.pullImages(ctx, o.machine.Name, needs); err != nil {
		return err
	}

	return o.scope.Talos.InstallUpgrade(ctx, o.machine.Name, next.Record.Work.Installer, next.Record.Work.Target.Version, o.store.once(next))
}

// neededImages returns the images of the work and, for a Talos upgrade, what the node needs to rejoin the cluster on the new version.
func (o imagePuller) neededImages(ctx context.Context) (needs machineconfig.BootNeeds, err error) {
	work := &o.facts.State.Record.Work

	if work.Kind == nodeops.KindUpgrade {
		if o.facts.Unreachable != "" {
			return needs, errors.New(o.facts.Unreachable)
		}

		needs, err = o.bootNeeds(ctx, work.Target.Version)
	}

	if work.Installer != "" && !o.facts.State.History.InstalledUpgrade.AwaitsReboot(o.facts.Node.BootID) {
		needs.SystemImages = slices.Insert(needs.SystemImages, 0, work.Installer)
	}

	return withComponents(needs, work.Images), err
}

// bootNeeds returns what the node needs on a release. It asks the nodes that already run an unknown release for its images, and leaves
// out those that none shows. If such an image is missing, the node does not become ready, and is rolled back.
func (o imagePuller) bootNeeds(ctx context.Context, release string) (machineconfig.BootNeeds, error) {
	const maxAsked = 3

	images := version.ImagesOf(release)

	needs, err := machineconfig.BootNeedsOf(o.facts.Node.Active, images)
	if err != nil || len(needs.Unknown) == 0 {
		return needs, err
	}

	peers, err := o.readyOn(ctx, release)

	for i := 0; err == nil && len(needs.Unknown) > 0 && i < min(len(peers), maxAsked); i++ {
		shown, readErr := o.scope.Talos.DefaultImages(ctx, peers[i], release)
		if readErr != nil {
			ctrl.LoggerFrom(ctx).Error(readErr, "Failed to read the default images of a Talos release; continuing", "release", release, "peer", peers[i])
		}

		images = images.Or(shown)
		needs, err = machineconfig.BootNeedsOf(o.facts.Node.Active, images)
	}

	return needs, err
}

// readyOn returns the Machines whose node was last seen ready on a release. The control plane, which shows more images, comes first.
func (o imagePuller) readyOn(ctx context.Context, release string) ([]string, error) {
	var controlPlane, workers []string

	machines, err := o.scope.Machines(ctx)

	for i := range machines {
		switch m, result := &machines[i], o.scope.Memory.Result(machines[i].Name); {
		case !result.Ready || result.Current.Version != release:
		case util.IsControlPlaneMachine(m):
			controlPlane = append(controlPlane, m.Name)
		default:
			workers = append(workers, m.Name)
		}
	}

	return slices.Concat(controlPlane, workers), err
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

// beginsKubernetesUpgrade reports whether the work upgrades the cluster's first API server.
func (o imagePuller) beginsKubernetesUpgrade() bool {
	return o.facts.State.Record.Work.Component == configchange.APIServer.String() && !o.facts.Proven
}

// requireServedAPIs keeps a Kubernetes upgrade from beginning while it would remove APIs that clients use.
func (o imagePuller) requireServedAPIs(ctx context.Context) error {
	removal := controlplane.APIRemovalOf(&o.scope.TCP.Spec, o.machine.Spec.Version, o.scope.ControlPlaneVersion())
	if !o.beginsKubernetesUpgrade() || !removal.NeedsCheck() {
		return nil
	}

	var apis []string

	clientset, err := o.scope.Clientset(ctx)
	if err == nil {
		apis, err = workload.RemovedAPIs(ctx, clientset, removal.Removes)
	}

	problem := removal.Requested(apis, err)
	if problem == "" {
		return nil
	}

	if len(apis) > 0 {
		o.scope.Recorder.Eventf(o.scope.TCP, nil, corev1.EventTypeWarning, "RemovedAPIsInUse", "Upgrade", "%s", problem)
	}

	return errors.New(problem)
}
