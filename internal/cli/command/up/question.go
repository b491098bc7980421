// SPDX-License-Identifier: Apache-2.0

package up

import (
	"context"
	"fmt"
	"strings"
	"time"

	"k8s.io/client-go/util/retry"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/cli/command/remedy"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/cli/load/inventory"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/cli/upstate/consent"
	"github.com/maesh-dev/ichor/internal/cli/upstate/local"
	"github.com/maesh-dev/ichor/internal/core/consents"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// ask shows disruptions, and lets the controllers carry them out if the user accepts.
func (r *run) ask(ctx context.Context, heading string, disruptions consent.Set) error {
	if len(disruptions) == 0 {
		return nil
	}

	r.printf("%s\n%s\n", heading, prose.Printable(disruptions.String()))

	if r.DryRun {
		return nil
	}

	if err := r.confirm(ctx, disruptions); err != nil {
		return fmt.Errorf("%w%s", err, r.forFolder(r.latest.cancelHints(disruptions)))
	}

	r.guard.Accept(disruptions)

	return nil
}

// confirm asks for consent. --yes alone cannot rotate the Kubernetes CA, since a CI runner would discard the new keys.
func (r *run) confirm(ctx context.Context, disruptions consent.Set) error {
	if len(disruptions.Subjects(consent.Revokes)) == 0 {
		return r.Confirm(ctx)
	}

	r.printf("The rotation revokes your secrets file as it starts. Only this computer gets the new one: %s\n", r.State.Path(local.SecretsFile))

	if r.Yes && !r.RevokeSecretsFile {
		return refusef("--yes does not revoke the secrets file: on a computer that keeps its state directory, omit --yes or add --revoke-secrets-file")
	}

	return r.Confirm(ctx)
}

// overwrites holds, by Machine, the disks whose data a question has announced to overwrite.
type overwrites map[string][]string

// askWithDisks is like ask, but also names the disks that new volumes in objects would get. After consent, it adds the
// disks with data to the record of each Machine, which lets the controller overwrite them.
func (r *run) askWithDisks(ctx context.Context, heading string, disruptions consent.Set, objects *manifest.Set) error {
	lost, failing := r.addVolumeDisks(ctx, disruptions, objects)

	if err := r.checkFailingVolumes(failing); err != nil {
		return err
	}

	if err := r.ask(ctx, heading, disruptions); err != nil || r.DryRun {
		return err
	}

	for i := range r.latest.machines {
		m := &r.latest.machines[i]
		if len(lost[m.Name]) == 0 {
			continue
		}

		if err := retry.RetryOnConflict(retry.DefaultBackoff, func() error { return r.allowOverwriting(ctx, m, lost[m.Name]) }); err != nil {
			return fmt.Errorf("record the consent on Machine %s: %w", m.Name, err)
		}
	}

	return nil
}

func (r *run) allowOverwriting(ctx context.Context, m *clusterv1.Machine, disks []string) error {
	current := &clusterv1.Machine{}
	if err := r.client.Get(ctx, client.ObjectKeyFromObject(m), current); err != nil {
		return err
	}

	changed := current.DeepCopy()
	consents.Add(changed, consents.Entry{Kind: consents.OverwriteDisks, Subjects: disks, Command: Command}, time.Now())

	return r.client.Patch(ctx, changed, client.MergeFromWithOptions(current, client.MergeFromWithOptimisticLock{}))
}

// checkFailingVolumes rejects --yes if a volume has no disk. A user at a terminal may accept that, and attach one.
func (o Options) checkFailingVolumes(failing []string) error {
	if !o.Yes || o.DryRun || len(failing) == 0 {
		return nil
	}

	return refusef("--yes does not accept a volume that would fail: correct it, attach its disk, or omit --yes:\n  %s", prose.Printable(strings.Join(failing, "\n  ")))
}

// cancelHints returns how to cancel each disruption that was requested with a command, which no edit can remove.
func (s snapshot) cancelHints(disruptions consent.Set) (lines string) {
	for i := range s.machines {
		m := &s.machines[i]
		host := consent.HostOf(m)

		if disruptions.Has(consent.Reboots, host) && remedy.RebootRequested(m) {
			lines += "\nTo cancel the request to reboot " + host + ", run " + prose.Command("reboot", host, "--cancel")
		}
	}

	for _, host := range disruptions.Subjects(consent.TakesOut) {
		lines += "\nTo cancel the maintenance of " + host + ", run " + prose.Command("maintenance", "end", host)
	}

	for _, subject := range secrets.All() {
		byCommand := subject.RequestedBy(&s.controlPlane) != "" && remedy.RotationApplier(&s.controlPlane, subject) == ""

		if byCommand && len(disruptions.Subjects(consent.RotationOf(subject))) > 0 {
			lines += "\nTo cancel the request to rotate the " + subject.String() + ", run " + prose.Command("rotate", subject.Argument(), "--cancel")
		}
	}

	return lines
}

// addVolumeDisks adds the disk of each new volume to the disruptions. It returns the disks whose data would be lost,
// and the volumes that get no disk. Errors are ignored: the question then names the node without its disks.
func (r *run) addVolumeDisks(ctx context.Context, disruptions consent.Set, objects *manifest.Set) (_ overwrites, failing []string) {
	if objects == nil || len(disruptions.Subjects(consent.Formats)) == 0 {
		return nil, nil
	}

	ctx, cancel := context.WithTimeout(ctx, nodeTimeout)
	defer cancel()

	pool := talos.NewPool(talos.Options{})
	defer pool.Close()

	nodes, err := analysis.ConnectNodes(ctx, r.client, pool, r.latest.cluster)
	if err != nil {
		return nil, nil
	}

	renderer := inventory.NewPreviewRenderer(objects)
	lost := overwrites{}

	for _, subject := range analysis.NewFindings(objects).Subjects(func(string) {}) {
		m := r.latest.machineOf(subject.Ref)
		if m == nil || !disruptions.Has(consent.Formats, consent.HostOf(m)) {
			continue
		}

		config, err := renderer.Render(subject, false)
		host := r.latest.host(consent.HostOf(m))

		if err != nil || host == nil {
			continue
		}

		placements, _ := nodes.Placements(ctx, m.Name, config.Bytes) // An error leaves none.
		for _, placement := range placements {
			disruptions.AddVolume(host, placement.String())

			if placement.Fails {
				failing = append(failing, host.Name+": "+placement.String())
			}

			if placement.NeedsConsent() {
				lost[m.Name] = append(lost[m.Name], placement.Disk.ID)
			}
		}
	}

	return lost, failing
}
