// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/siderolabs/talos/pkg/machinery/api/machine"
	"go.etcd.io/etcd/etcdutl/v3/snapshot"
)

// snapshotPageSize is the page size of an etcd snapshot, which consists of whole database pages followed by their
// SHA-256 checksum.
const snapshotPageSize = 4096

// EtcdRecover stores a snapshot for a later Bootstrap without verifying it. Source: Talos,
// internal/app/machined/internal/server/v1alpha1.
func (s *machineService) EtcdRecover(stream machine.MachineService_EtcdRecoverServer) error {
	if err := s.boot.mustBeControlPlane("etcd recover"); err != nil {
		return err
	}
	n := s.boot.node
	n.setSnapshot(nil)
	var data []byte
	for {
		chunk, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			n.setSnapshot(data)
			return stream.SendAndClose(&machine.EtcdRecoverResponse{Messages: []*machine.EtcdRecover{{}}})
		}
		if err != nil {
			return err
		}
		data = append(data, chunk.GetBytes()...)
	}
}

func (n *Node) setSnapshot(data []byte) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.snapshot = data
}

// recoverEtcd restores the uploaded snapshot if requested, and reports whether etcd can start. Bootstrap has already
// returned, so a failure shows only in the service's state. Source: Talos,
// internal/app/machined/pkg/system/services/etcd.go, recoverFromSnapshot.
func (b *boot) recoverEtcd(etcd etcdMember, request *machine.BootstrapRequest) bool {
	if !request.GetRecoverEtcd() {
		return true
	}
	n := b.node
	n.mu.Lock()
	data := n.snapshot
	n.mu.Unlock()
	err := fs.ErrNotExist
	if data != nil {
		err = etcd.restore(data, request.GetRecoverSkipHashCheck())
	}
	b.recoveryFailed.Store(err != nil)
	if err != nil {
		b.serviceIs(etcdService, machine.ServiceStateEvent_FAILED, "Failed to run pre stage: error recovering from the snapshot: "+err.Error())
		return false
	}
	n.setSnapshot(nil)
	n.note("restores etcd from a snapshot")
	return true
}

func (e *realEtcd) restore(data []byte, skipHashCheck bool) error {
	dir := filepath.Join(e.dir, "recovery")
	defer os.RemoveAll(dir) //nolint:errcheck // The node's directory is removed later anyway.
	config := snapshot.RestoreConfig{
		SnapshotPath: filepath.Join(dir, "snapshot"), OutputDataDir: filepath.Join(dir, "data"), SkipHashCheck: skipHashCheck,
		Name: e.name, PeerURLs: []string{peerURL(e.address)}, InitialCluster: e.alone(),
	}
	if err := writeWhole(config.SnapshotPath, data); err != nil {
		return err
	}
	if err := snapshot.NewV3(quiet).Restore(config); err != nil {
		return err
	}
	return os.Rename(config.OutputDataDir, e.dataDir())
}

// snapshot writes a fake snapshot with etcd's page size and checksum. The model stores no keys, so the only page holds
// a description.
func (e *modelEtcd) snapshot(_ context.Context, to io.Writer) error {
	return e.at(func(c *etcdCluster, _ *modelMember) error {
		page := make([]byte, snapshotPageSize)
		copy(page, fmt.Sprintf("snapshot of the model at index %d, members %d\n", c.index, len(c.members)))
		sum := sha256.Sum256(page)
		_, err := to.Write(slices.Concat(page, sum[:]))
		return err
	})
}

// restore verifies a snapshot's checksum and clears the old cluster's members. If the old cluster still has quorum, it
// keeps its members and runs beside the restored one.
func (e *modelEtcd) restore(data []byte, skipHashCheck bool) error {
	size := len(data) - len(data)%snapshotPageSize
	if sum := sha256.Sum256(data[:size]); !skipHashCheck && !bytes.Equal(sum[:], data[size:]) {
		return fmt.Errorf("expected sha256 %x, got %x", data[size:], sum)
	}
	c := e.home
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.hasQuorum() {
		c.members = nil
		c.alarms = nil
	}
	return nil
}
