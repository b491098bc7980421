// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/siderolabs/talos/pkg/machinery/api/common"
	"github.com/siderolabs/talos/pkg/machinery/api/machine"
	"github.com/siderolabs/talos/pkg/machinery/compatibility"
	"github.com/siderolabs/talos/pkg/machinery/constants"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/maesh-dev/ichor/internal/core/version"
)

// drainTimeout is how long a node waits for evicted pods before it continues regardless. Source: Talos, pkg/kubernetes, Drain.
const drainTimeout = 5 * time.Minute

// drainInterval is the retry interval for an eviction that a disruption budget blocks.
const drainInterval = 100 * time.Millisecond

// Upgrade implements the legacy MachineService call, which validates and then performs the whole Talos upgrade. The
// node's data is always kept. The request's Preserve flag only skips the etcd health check, as Force does.
func (s *machineService) Upgrade(ctx context.Context, request *machine.UpgradeRequest) (*machine.UpgradeResponse, error) {
	b := s.boot
	n := s.boot.node
	remark(ctx).say("image=%s", request.GetImage())
	if request.GetStage() {
		return nil, notSimulated("a staged upgrade")
	}
	if request.GetForce() {
		remark(ctx).say("forced")
	}
	if err := b.mustBeConfigured("upgrade"); err != nil {
		return nil, err
	}
	image, err := parseImage(request.GetImage())
	if err == nil {
		err = n.pull(imageStore{namespace: common.ContainerdNamespace_NS_SYSTEM}, image.ref, b.config())
	}
	if err != nil {
		return nil, status.Errorf(codes.Unknown, "error validating installer image %q: %s", request.GetImage(), status.Convert(err).Message())
	}
	if b.config().controlPlane() && !request.GetForce() && !request.GetPreserve() {
		if err := b.validateEtcdForUpgrade(ctx); err != nil {
			return nil, status.Errorf(codes.Unknown, "error validating etcd for upgrade: %v", err)
		}
	}
	b.leave(upgradeSequence, func(ctx context.Context) error {
		if err := b.cordonAndDrain(ctx); err != nil {
			return err
		}
		b.stopWorkloads()
		if code, err := n.installUpgrade(ctx, image, b); code != 0 {
			return errors.Join(fmt.Errorf("installer failed: exit code %d", code), err)
		}
		return nil
	}, n.start)
	return &machine.UpgradeResponse{Messages: []*machine.Upgrade{{Ack: "Upgrade request received"}}}, nil
}

// preflight runs the installer's checks before it touches the disk: the upgrade path from the running Talos, and the
// active config. Source: Talos, cmd/installer/pkg/install, PreflightChecks.
func (n *Node) preflight(ctx context.Context, image osImage, from *boot) error {
	if err := checkUpgradePath(from.image.version, image.version); err != nil {
		return err
	}
	if from.config() == nil {
		return nil
	}
	_, _, err := validate(ctx, image, n.options.Metal, from.config().raw)
	return err
}

// checkUpgradePath uses machinery's tables. For a newer release, it follows Talos 1.15, which upgrades from two minor
// versions before.
func checkUpgradePath(from, to version.Talos) error {
	if to.Minor() > version.Newest().Talos().Minor() {
		if from.Minor()+2 < to.Minor() {
			return fmt.Errorf("host version %s is too old to upgrade to Talos %s", from, to)
		}
		return nil
	}
	host, hostErr := compatibility.ParseTalosVersion(&machine.VersionInfo{Tag: from.String()})
	target, targetErr := compatibility.ParseTalosVersion(&machine.VersionInfo{Tag: to.String()})
	if err := errors.Join(hostErr, targetErr); err != nil {
		return err
	}
	return target.UpgradeableFrom(host)
}

// installUpgrade runs the installer and returns its exit code, with the reason if it rejected the upgrade.
// The spare image is deleted first, so a failed or interrupted install leaves nothing to roll back to.
// Source: Talos, internal/app/machined/pkg/runtime/v1alpha1/bootloader/sdboot.
func (n *Node) installUpgrade(ctx context.Context, image osImage, from *boot) (code int32, err error) {
	if err := n.preflight(ctx, image, from); err != nil {
		n.note("fails to install %s", image.version)
		return 1, err
	}
	n.mu.Lock()
	if n.options.UKI && image.version.Since("v1.14.0") {
		n.disk.next = n.entry // sd-boot's installer keeps the booted entry instead of the default.
	}
	n.disk.slots[1-n.disk.next] = osImage{}
	n.disk.fallback = -1
	n.mu.Unlock()
	select {
	case <-time.After(n.Faults().InstallTakes):
	case <-ctx.Done():
	}
	if err := n.awaitNo(ctx, func(f Faults) bool { return f.InstallHeld }); err != nil {
		return 1, err
	}
	if code := n.Faults().InstallExitCode; code != 0 {
		n.note("fails to install %s", image.version)
		return code, nil
	}
	n.mu.Lock()
	n.disk.install(image)
	entryFails := n.faults.BootEntryFails
	if entryFails {
		n.disk.fallback = -1 // The installer writes it to META last.
	}
	n.mu.Unlock()
	if entryFails {
		n.note("fails to install %s, which is the default all the same", image.version)
		return 1, nil
	}
	n.note("installs %s beside what runs", image.version)
	return 0, nil
}

// validateEtcdForUpgrade is the legacy upgrade's etcd check: all members must be started and healthy, and there must
// not be exactly two. Source: Talos, internal/app/machined/internal/server, Upgrade; internal/pkg/etcd,
// ValidateForUpgrade.
func (b *boot) validateEtcdForUpgrade(ctx context.Context) error {
	etcd := b.node.member()
	if etcd == nil {
		return errNotRunning
	}
	members, err := etcd.list(ctx, false)
	if err != nil {
		return err
	}
	if len(members) == 2 {
		return fmt.Errorf("etcd member count(2) is insufficient to maintain quorum if upgrade commences")
	}
	for _, member := range members {
		if member.GetHostname() == "" {
			return fmt.Errorf("etcd member %016x is not started, all members must be running to perform an upgrade", member.GetId())
		}
		if err := etcd.healthy(ctx, member); err != nil {
			return fmt.Errorf("etcd member %016x is not healthy; all members must be healthy to perform an upgrade: %w", member.GetId(), err)
		}
	}
	return nil
}

// cordonAndDrain is the first step of a legacy upgrade or a shutdown. It cordons the Node, with an annotation that lets
// the next boot uncordon it, and evicts its pods except mirror, DaemonSet and unmanaged ones. Source: Talos,
// pkg/kubernetes, CordonAndDrain.
func (b *boot) cordonAndDrain(ctx context.Context) error {
	if !b.hasRegistered() {
		return nil
	}
	k, err := b.newKubelet()
	if err != nil {
		return err
	}
	patch := fmt.Sprintf(`{"metadata":{"annotations":{%q:%q}},"spec":{"unschedulable":true}}`, constants.AnnotationCordonedKey, constants.AnnotationCordonedValue)
	node, err := k.nodes.Get(ctx, k.name, metav1.GetOptions{})
	if err != nil {
		return err
	}
	if !node.Spec.Unschedulable {
		_, _ = k.admin.Patch(ctx, k.name, types.StrategicMergePatchType, []byte(patch), metav1.PatchOptions{})
	}
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(b.node.world.options.DrainTimeout, drainTimeout))
	defer cancel()
	k.evictAll(ctx)
	return nil
}

// evictAll waits until the pods that it evicts are gone, or ctx is done.
func (k *kubelet) evictAll(ctx context.Context) {
	ticker := time.NewTicker(drainInterval)
	defer ticker.Stop()
	for {
		list, err := k.pods("").List(ctx, metav1.ListOptions{FieldSelector: "spec.nodeName=" + k.name})
		left := err != nil
		if err == nil {
			for _, pod := range list.Items {
				left = k.evict(ctx, &pod) || left
			}
		}
		if !left {
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
	}
}

// evict evicts a pod and reports whether to wait for it.
func (k *kubelet) evict(ctx context.Context, pod *corev1.Pod) bool {
	owner := metav1.GetControllerOf(pod)
	if pod.Annotations[corev1.MirrorPodAnnotationKey] != "" || owner == nil || owner.Kind == "DaemonSet" {
		return false
	}
	if pod.DeletionTimestamp == nil {
		err := k.pods(pod.Namespace).EvictV1(ctx, &policyv1.Eviction{ObjectMeta: metav1.ObjectMeta{Name: pod.Name, Namespace: pod.Namespace}})
		return !apierrors.IsNotFound(err)
	}
	k.remove(ctx, pod)
	return true
}

// uncordon uncordons the Node if cordonAndDrain cordoned it in an earlier boot. It leaves any other cordon in place.
func (k *kubelet) uncordon(ctx context.Context) {
	node, err := k.nodes.Get(ctx, k.name, metav1.GetOptions{})
	if err != nil || node.Annotations[constants.AnnotationCordonedKey] == "" {
		return
	}
	patch := fmt.Sprintf(`{"metadata":{"annotations":{%q:null}},"spec":{"unschedulable":false}}`, constants.AnnotationCordonedKey)
	_, _ = k.admin.Patch(ctx, k.name, types.StrategicMergePatchType, []byte(patch), metav1.PatchOptions{})
}
