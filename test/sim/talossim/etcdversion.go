// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"fmt"
	"slices"
	"strings"

	"github.com/blang/semver/v4"
	"github.com/siderolabs/talos/pkg/machinery/constants"
)

// defaultEtcdVersions are the etcd releases of Talos 1.12.11, 1.13.9 and 1.14. Source: Talos, pkg/machinery/constants.
var defaultEtcdVersions = map[string]string{"v1.12": "3.6.11", "v1.13": "3.6.12", "v1.14": constants.DefaultEtcdVersion}

// selectEtcdVersion sets the version that the member reports in this boot; a real member's binary does not change. It fails if that version
// is older than the cluster's storage version. Source: etcd, server/etcdserver/version.
func (b *boot) selectEtcdVersion() error {
	n := b.node
	storage := n.etcdStorageVersion()
	tag := defaultEtcdVersions[b.image.version.Contract().String()]
	if image, _, _ := strings.Cut(b.initial.RawV1Alpha1().ClusterConfig.EtcdConfig.ContainerImage, "@"); image != "" {
		tag = image[strings.LastIndex(image, ":")+1:]
	}
	release, err := semver.ParseTolerant(tag)
	if err != nil {
		return fmt.Errorf("cluster.etcd.image: the simulator needs a version as the tag: %w", err)
	}
	if release.Minor < storage {
		return fmt.Errorf("invalid downgrade; server version %s is lower than determined cluster version 3.%d", release, storage)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.etcdVersion = release
	return nil
}

// etcdStorageVersion returns the minor storage version of the node's etcd cluster, or zero if no member has data. It rises once all members
// run a newer release, and never falls.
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
			members, running, stored = append(members, peer), append(running, peer.etcdVersion.Minor), append(stored, peer.etcdStorage)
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
