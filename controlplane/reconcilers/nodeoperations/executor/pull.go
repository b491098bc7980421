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
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	ctrl "sigs.k8s.io/controller-runtime"

	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/probes"
	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/scope"
	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// pull pulls the images of the work before the node is disrupted, and tests the time servers if the next boot needs
// them. If afresh is true, it first removes the images of a failed attempt.
func pull(ctx context.Context, s *scope.Scope, machine *clusterv1.Machine, facts *steps.Operation, afresh bool) error {
	work := &facts.State.Record.Work
	beginsKubernetesUpgrade := work.Component == configchange.APIServer.String() && !facts.Proven

	if beginsKubernetesUpgrade {
		if err := requireServedAPIs(ctx, s, machine.Spec.Version); err != nil {
			return err
		}
	}

	needs, err := neededImages(ctx, s, facts)
	if err != nil {
		return err
	}

	// The other control-plane nodes pull their images too, so that a missing one cannot stop a Kubernetes upgrade midway.
	var peers map[string]machineconfig.BootNeeds

	if beginsKubernetesUpgrade || (afresh && facts.Disruption.ControlPlane) {
		if peers, err = otherUpgrades(ctx, s, machine.Name); err != nil {
			return err
		}
	}

	puller := imagePuller{nodes: s.Talos, afresh: afresh, introduced: work.IntroducedImages}
	if err := puller.pullWithPeers(ctx, machine.Name, needs, peers); err != nil || !needs.TimeServer {
		return err
	}

	return requireTimeServer(ctx, s.Talos, machine.Name)
}

// imagePuller pulls images to nodes. With afresh, it first removes those that they need or the work has introduced.
type imagePuller struct {
	nodes      *talos.Nodes
	afresh     bool
	introduced nodeops.Images
}

// pullWithPeers pulls to all nodes at the same time. It returns the Machine's own error, or else that of the first peer.
func (p imagePuller) pullWithPeers(ctx context.Context, machine string, own machineconfig.BootNeeds, peers map[string]machineconfig.BootNeeds) error {
	var pulls sync.WaitGroup

	peerErrs := make([]error, len(peers))
	for i, peer := range slices.Sorted(maps.Keys(peers)) {
		pulls.Go(func() { peerErrs[i] = p.pullFor(ctx, peer, peers[peer]) })
	}

	ownErr := p.pullFor(ctx, machine, own)
	pulls.Wait()

	return cmp.Or(ownErr, cmp.Or(peerErrs...))
}

// pullFor pulls the images to one node. Talos never pulls a tag twice, so p.afresh first removes the old copies.
func (p imagePuller) pullFor(ctx context.Context, machine string, needs machineconfig.BootNeeds) error {
	if p.afresh {
		failed := machineconfig.BootNeeds{
			SystemImages: slices.Concat(needs.SystemImages, p.introduced.System),
			PodImages:    slices.Concat(needs.PodImages, p.introduced.Pod),
		}

		if err := removeUnused(ctx, p.nodes, machine, failed); err != nil {
			return fmt.Errorf("failed to remove the images of the failed attempt from Machine %s: %s", machine, talos.Message(err))
		}
	}

	if image, err := pullImages(ctx, p.nodes, machine, needs); err != nil {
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
func removeUnused(ctx context.Context, nodes *talos.Nodes, machine string, needs machineconfig.BootNeeds) error {
	node, err := nodes.Probe(ctx, machine)
	if err != nil {
		return err
	}

	used, err := machineconfig.BootNeedsOf(node.Active, version.ImagesOf(node.Version))
	if err != nil {
		return err
	}

	for _, image := range nodeops.Without(slices.Concat(needs.SystemImages, needs.PodImages), slices.Concat(used.SystemImages, used.PodImages)) {
		// Unknown lists the default images whose tag Ichor does not know for the running Talos, so any tag may be in use.
		mayBeUsed := func(unknown version.Image) bool { return strings.HasPrefix(image, string(unknown)+":") }
		if slices.ContainsFunc(used.Unknown, mayBeUsed) {
			continue
		}

		if err := nodes.RemoveImage(ctx, machine, image, slices.Contains(needs.SystemImages, image)); err != nil {
			return err
		}
	}

	return nil
}

// otherUpgrades returns, by Machine, the images of the Kubernetes upgrades that other control-plane nodes await.
func otherUpgrades(ctx context.Context, s *scope.Scope, machine string) (map[string]machineconfig.BootNeeds, error) {
	machines, err := s.Machines(ctx)
	others := map[string]machineconfig.BootNeeds{}

	for i := range machines {
		m := &machines[i]
		if m.Name == machine || !util.IsControlPlaneMachine(m) || !m.DeletionTimestamp.IsZero() || nodeops.SettingsFor(s.TCP, m).Prohibition.Blocks() {
			continue
		}

		if images := s.Memory.Result(m.Name).Work.Images; len(images) > 0 {
			others[m.Name] = withComponents(machineconfig.BootNeeds{}, images)
		}
	}

	return others, err
}

// install installs the new Talos image. It pulls the images again first, because Talos deletes unused ones after an
// hour, and a drain can take longer.
func install(ctx context.Context, s *scope.Scope, machine string, facts *steps.Operation, once talos.Once) error {
	work := &facts.State.Record.Work

	needs, err := neededImages(ctx, s, facts)
	if err != nil {
		return err
	}

	if _, err := pullImages(ctx, s.Talos, machine, needs); err != nil {
		return err
	}

	return s.Talos.InstallUpgrade(ctx, machine, work.Installer, work.Target.Version, once)
}

// neededImages returns the images to pull for the work: those of Kubernetes components, the installer unless it has
// already run, and for a Talos upgrade, those that the node needs to boot and rejoin the cluster.
func neededImages(ctx context.Context, s *scope.Scope, facts *steps.Operation) (needs machineconfig.BootNeeds, err error) {
	work := &facts.State.Record.Work

	if work.Kind == nodeops.KindUpgrade {
		if facts.Unreachable != "" {
			return needs, errors.New(facts.Unreachable)
		}

		needs, err = bootNeeds(ctx, s, facts.Node.Active, work.Target.Version)
	}

	if work.Installer != "" && !facts.State.History.InstalledUpgrade.AwaitsReboot(facts.Node.BootID) {
		needs.SystemImages = slices.Insert(needs.SystemImages, 0, work.Installer)
	}

	return withComponents(needs, work.Images), err
}

// bootNeeds returns the images and services that the node needs to boot a Talos release. Default images that Ichor does
// not know are read from up to three nodes that already run the release. Any that remain unknown are omitted: should
// the registry lack one of them, the node stays unready and is rolled back.
func bootNeeds(ctx context.Context, s *scope.Scope, config []byte, release string) (machineconfig.BootNeeds, error) {
	const maxAsked = 3

	images := version.ImagesOf(release)

	needs, err := machineconfig.BootNeedsOf(config, images)
	if err != nil || len(needs.Unknown) == 0 {
		return needs, err
	}

	peers, err := readyOn(ctx, s, release)

	for i := 0; err == nil && len(needs.Unknown) > 0 && i < min(len(peers), maxAsked); i++ {
		shown, readErr := s.Talos.DefaultImages(ctx, peers[i], release)
		if readErr != nil {
			ctrl.LoggerFrom(ctx).Error(readErr, "Failed to read the default images of a Talos release; continuing", "release", release, "peer", peers[i])
		}

		images = images.Or(shown)
		needs, err = machineconfig.BootNeedsOf(config, images)
	}

	return needs, err
}

// readyOn names the Machines that are ready on a Talos release, the control plane first, because it runs more images.
func readyOn(ctx context.Context, s *scope.Scope, release string) ([]string, error) {
	var controlPlane, workers []string

	machines, err := s.Machines(ctx)

	for i := range machines {
		m := &machines[i]

		switch result := s.Memory.Result(m.Name); {
		case !result.Ready || result.Current.Version != release:
		case util.IsControlPlaneMachine(m):
			controlPlane = append(controlPlane, m.Name)
		default:
			workers = append(workers, m.Name)
		}
	}

	return slices.Concat(controlPlane, workers), err
}

// withComponents adds images by component name. The kubelet is a Talos service, and the other components are pods.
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

// pullImages pulls the images in order, and returns the first that fails. Talos skips those that the node has.
func pullImages(ctx context.Context, nodes *talos.Nodes, machine string, needs machineconfig.BootNeeds) (failed string, _ error) {
	for _, image := range slices.Concat(needs.SystemImages, needs.PodImages) {
		if err := nodes.Pull(ctx, machine, image, slices.Contains(needs.SystemImages, image)); err != nil {
			return image, err
		}
	}

	return "", nil
}

func requireTimeServer(ctx context.Context, nodes *talos.Nodes, machine string) error {
	ctx, cancel := context.WithTimeout(ctx, 2*probes.OutboundTimeout)
	defer cancel()

	switch check, err := nodes.CheckTimeServers(ctx, machine); {
	case err != nil:
		return fmt.Errorf("failed to test the node's time servers: %s", talos.Message(err))
	case check.Problem != "":
		return fmt.Errorf("%s; restore access to a time server, or configure another one", check.Problem)
	default:
		return nil
	}
}

// requireServedAPIs returns an error if the Kubernetes upgrade would remove APIs that clients still request.
func requireServedAPIs(ctx context.Context, s *scope.Scope, currentVersion string) error {
	removal := controlplane.APIRemovalOf(&s.TCP.Spec, currentVersion, s.ControlPlaneVersion())
	if !removal.NeedsCheck() {
		return nil
	}

	var apis []string

	clientset, err := s.Clientset(ctx)
	if err == nil {
		apis, err = workload.RemovedAPIs(ctx, clientset, removal.Removes)
	}

	problem := removal.Requested(apis, err)
	if problem == "" {
		return nil
	}

	if len(apis) > 0 {
		s.Recorder.Eventf(s.TCP, nil, corev1.EventTypeWarning, "RemovedAPIsInUse", "Upgrade", "%s", problem)
	}

	return errors.New(problem)
}

// dropFallback disables Talos' automatic fallback to the previous image, whose etcd may be unable to read the data. If
// Talos rejects that call, it installs the running image again, which overwrites the previous one.
func dropFallback(ctx context.Context, nodes *talos.Nodes, machine string, work *nodeops.Work, bootID string) error {
	err := nodes.DropFallback(ctx, machine)

	// A legacy upgrade cannot be reinstalled: only the legacy call keeps the config's kernel arguments, and it reboots.
	if !errors.Is(err, talos.ErrRefused) || work.Impact == nodeops.ImpactLegacyUpgrade {
		return err
	}

	// Repeating this install does no harm, so Claim stores nothing.
	return nodes.Install(ctx, machine, work.Installer, talos.Once{BootID: bootID, Claim: func(context.Context) error { return nil }})
}
