// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"context"
	"slices"

	"github.com/cosi-project/runtime/pkg/resource"
	"github.com/cosi-project/runtime/pkg/state"
	"github.com/cosi-project/runtime/pkg/state/impl/inmem"
	"github.com/cosi-project/runtime/pkg/state/impl/namespaced"
	"github.com/siderolabs/talos/pkg/machinery/resources/config"
	"github.com/siderolabs/talos/pkg/machinery/resources/k8s"
	"github.com/siderolabs/talos/pkg/machinery/resources/network"
	"github.com/siderolabs/talos/pkg/machinery/resources/runtime"
	"github.com/siderolabs/talos/pkg/machinery/resources/secrets"
	"github.com/siderolabs/talos/pkg/machinery/role"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// prepareState creates the empty COSI state that holds the node's Talos resources.
func (b *boot) prepareState() { b.state = state.WrapCore(namespaced.NewState(inmem.Build)) }

// show creates the node's resources on the first query, because most nodes of a large simulation are never queried.
func (b *boot) show() {
	b.showing.Lock()
	defer b.showing.Unlock()
	if b.shown.Load() {
		// Wait for any publish that is in progress, so that a caller that has seen some of its resource updates sees all of
		// them in this query.
		b.publishing.Lock()
		defer b.publishing.Unlock()

		return
	}

	b.shown.Store(true)
	b.publish()
}

// sensitiveKinds are those of the simulated kinds that only an admin may read. Source: machinery, Sensitivity of each kind.
var sensitiveKinds = []resource.Type{config.MachineConfigType, k8s.KubeletSpecType, network.OperatorSpecType, secrets.APIType}

// accessRule lets readers read non-sensitive resources and admins all of them. No caller may write.
func (b *boot) accessRule(ctx context.Context, access state.Access) error {
	roles := rolesOf(ctx)
	if !access.Verb.Readonly() {
		return status.Error(codes.PermissionDenied, "no access is permitted: the resources of a node are not for writing")
	}
	// Source: the release notes of Talos 1.15. The simulator serves no redacted form.
	since115 := b.image.version.Minor() >= 15 && slices.Contains([]resource.Type{k8s.StaticPodType, k8s.ManifestType, runtime.MetaKeyType}, access.ResourceType)
	if (since115 || slices.Contains(sensitiveKinds, access.ResourceType)) && !roles.Includes(role.Admin) {
		return status.Error(codes.PermissionDenied, "no access is permitted: the resource is sensitive")
	}
	return nil
}

// publish updates the node's Talos resources to match its state.
func (b *boot) publish() {
	b.seeBooted()
	b.publishing.Lock()
	defer b.publishing.Unlock()
	if b.ctx.Err() != nil {
		return
	}
	b.mu.Lock()
	stage := b.stage
	b.mu.Unlock()
	unmet := b.unmet()
	if stage == runtime.MachineStageRunning && len(unmet) == 0 && !b.confirmed {
		b.confirmed = true
		b.droppedFallback.Store(b.node.dropFallback()) // Source: Talos, DropUpgradeFallbackController.
	}
	if !b.shown.Load() {
		return
	}
	wanted := map[string]resource.Resource{}
	b.putAll(wanted, b.resources(stage, unmet))
	if c := b.config(); c != nil {
		b.countConfigVersions(c)
		b.putAll(wanted, b.podResources(c))
	}
	for key, old := range b.published {
		if wanted[key] == nil {
			// Ignore the error: Destroy can fail only because of a finalizer, which is never set, or because the boot has ended.
			_ = b.state.Destroy(b.ctx, old.Metadata())
			b.destroyed.Add(1)
			delete(b.published, key)
		}
	}
}

func (b *boot) putAll(wanted map[string]resource.Resource, all []resource.Resource) {
	for _, r := range all {
		key := identity(r)
		wanted[key] = r
		if err := b.put(b.published[key], r); err == nil {
			b.published[key] = r
		}
	}
}

func identity(r resource.Resource) string {
	return r.Metadata().Namespace() + "/" + r.Metadata().Type() + "/" + r.Metadata().ID()
}

func (b *boot) put(old, wanted resource.Resource) error {
	if old == nil {
		return b.state.Create(b.ctx, wanted)
	}
	current, err := b.state.Get(b.ctx, old.Metadata())
	if err != nil {
		return err
	}
	wanted.Metadata().SetVersion(current.Metadata().Version())
	wanted.Metadata().SetCreated(current.Metadata().Created())
	wanted.Metadata().SetUpdated(current.Metadata().Updated())
	if resource.Equal(current, wanted) {
		return nil
	}
	return b.state.Update(b.ctx, wanted)
}
