// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/blang/semver/v4"

	"github.com/maesh-dev/ichor/internal/core/version"
)

// etcdImage returns the image of this boot's etcd.
func (b *boot) etcdImage() string {
	return cmp.Or(b.initial.RawV1Alpha1().ClusterConfig.EtcdConfig.ContainerImage, b.image.defaults()[version.EtcdImage])
}

// etcdRelease returns the version that the member reports in this boot; a real member's binary does not change. It
// fails if that version is older than the cluster's storage version. Source: etcd, server/etcdserver/version.
func (b *boot) etcdRelease() (semver.Version, error) {
	image, _, _ := strings.Cut(b.etcdImage(), "@")
	release, err := semver.ParseTolerant(image[strings.LastIndex(image, ":")+1:])
	if err != nil {
		return release, fmt.Errorf("cluster.etcd.image: the simulator needs a version as the tag: %w", err)
	}
	if storage := b.node.etcdStorageVersion(); release.Minor < storage {
		return release, fmt.Errorf("invalid downgrade; server version %s is lower than determined cluster version 3.%d", release, storage)
	}
	return release, nil
}

// openEtcdData records that this boot's etcd runs. Only from then on can the storage version rise.
func (b *boot) openEtcdData() {
	release, _ := b.etcdRelease() // etcdRefuses has checked it.
	b.node.mu.Lock()
	defer b.node.mu.Unlock()
	b.node.etcdVersion = release
	b.node.etcdOpened = time.Now()
}

// etcdModified returns when etcd's files were last written.
func (n *Node) etcdModified() time.Time {
	if n.EtcdRuns() {
		return time.Now()
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.etcdOpened
}

// EtcdStorageVersion returns the storage version of the node's etcd cluster, such as "3.7".
func (n *Node) EtcdStorageVersion() string { return fmt.Sprint("3.", n.etcdStorageVersion()) }

// etcdStorageVersion returns the minor storage version of the node's etcd cluster, or zero if no member has data. It
// rises once all members run a newer release, and never falls.
func (n *Node) etcdStorageVersion() uint64 {
	var members []*Node
	var running, stored []uint64
	for _, peer := range n.world.Nodes() {
		member := peer.member()
		if member == nil || peer.etcdAuthority() != n.etcdAuthority() {
			continue
		}
		hasData := member.exists()
		peer.mu.Lock()
		if hasData {
			members = append(members, peer)
			running = append(running, peer.etcdVersion.Minor)
			stored = append(stored, peer.etcdStorage)
		} else {
			peer.etcdStorage = 0
		}
		peer.mu.Unlock()
	}
	if len(members) == 0 {
		return 0
	}
	storage := max(slices.Min(running), slices.Max(stored))
	for _, peer := range members {
		peer.mu.Lock()
		peer.etcdStorage = max(peer.etcdStorage, storage)
		peer.mu.Unlock()
	}
	return storage
}
