// SPDX-License-Identifier: Apache-2.0

package remedy

import (
	"context"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/upstate/consent"
	"github.com/maesh-dev/ichor/internal/core/former"
	"github.com/maesh-dev/ichor/internal/core/hosts"
)

// Erase lets the controller reset a former etcd member when it next responds.
func (c *Cluster) Erase(ctx context.Context, name string) (string, error) {
	members, err := former.Read(c.ControlPlane.Annotations)
	if err != nil {
		return "", err
	}

	member, found := members.Named(name)
	if !found {
		return "", rejectf("%s is no former etcd member of Cluster %s; a retained TalosHost names its own remedy in its condition Ready", name, c.Cluster.Name)
	}

	if member.Container {
		return "", rejectf("Talos cannot wipe a container; to reuse %s, %s", member, member.Remedy(c.Cluster.Name))
	}

	all, err := c.hosts(ctx)
	if err != nil {
		return "", err
	}

	disruptions := consent.Set{}

	if host := consent.FindHost(all, member.Host); host != nil {
		record, _ := hosts.RecordOf(host) // It only names the system disk.
		disruptions.AddReset(host, record)
	} else {
		disruptions.Add(consent.Resets, member.String())
	}

	if err := c.Confirm(ctx, disruptions); err != nil {
		return "", err
	}

	return "Ichor erases " + member.String() + " when it next responds, unless it has the last copy of a volume. Switch it on now, with the controllers running",
		annotate(ctx, c.Client, c.ControlPlane, controlplanev1.EraseFormerMembersAnnotation, new(member.WithConsent(c.ControlPlane.Annotations)))
}
