// SPDX-License-Identifier: Apache-2.0

package remedy

import (
	"context"

	"github.com/maesh-dev/ichor/internal/cli/upstate/consent"
	"github.com/maesh-dev/ichor/internal/core/former"
	"github.com/maesh-dev/ichor/internal/core/hosts"
	"github.com/maesh-dev/ichor/internal/core/lists"
)

// Erase is Accept for the erasure of a former etcd member, by the name of its host or Machine.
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

	return c.Accept(ctx, former.Erasure(member.Machine).ID())
}

// erasedBy returns the disks that the erasure with an ID wipes.
func (c *Cluster) erasedBy(ctx context.Context, id string) (consent.Set, error) {
	members, _ := former.Read(c.ControlPlane.Annotations) // An invalid list offers no ID.
	member := lists.First(members, func(m former.Member) bool { return former.Erasure(m.Machine).ID() == id })
	all, err := c.hosts(ctx)
	disruptions := consent.Set{}

	if host := consent.FindHost(all, member.Host); host != nil {
		record, _ := hosts.RecordOf(host) // It only names the system disk.
		disruptions.AddReset(host, record)
	} else {
		disruptions.Add(consent.Resets, member.String())
	}

	return disruptions, err
}
