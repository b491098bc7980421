// SPDX-License-Identifier: Apache-2.0

package model

import (
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
)

// VolumeSpec describes a pre-existing volume.
type VolumeSpec struct {
	Name string
	Spec lh.VolumeSpec
	// Used is how many bytes are in use.
	Used int64
	// On lists the nodes whose first disks hold the volume's replicas. If On is empty, the simulated scheduler places them.
	On []string
	// Failed lists the nodes in On whose replicas have failed.
	Failed []string
	// NeverUsed is true if the replicas have no data.
	NeverUsed bool
	// Tickets are the attachment requests.
	Tickets []lh.AttachmentTicket
	// MigratingTo is the node to which the volume is migrating, where a second engine runs.
	MigratingTo string
}

// AddVolume adds the described volume.
func (s *State) AddVolume(spec VolumeSpec) error {
	if s.Volumes[spec.Name] != nil {
		return fmt.Errorf("there is one of this name already")
	}

	v := &lh.Volume{ObjectMeta: metav1.ObjectMeta{Name: spec.Name, Namespace: s.Namespace}, Spec: spec.Spec}
	v.Status = lh.VolumeStatus{State: lh.VolumeDetached, Robustness: lh.RobustnessUnknown, ActualSize: spec.Used}

	s.Volumes[v.Name] = v
	s.ensureAttachment(v)

	for _, ticket := range spec.Tickets {
		if s.Nodes[ticket.NodeID] == nil {
			return fmt.Errorf("there is no node %s to attach it to", ticket.NodeID)
		}

		setTicket(s.VolumeAttachments[v.Name], ticket)
	}

	if len(spec.On) == 0 {
		v.Status.State = ""

		return nil
	}

	e := s.newVolumeEngine(v)

	if spec.MigratingTo != "" {
		v.Status.CurrentMigrationNodeID = spec.MigratingTo
		second := e.DeepCopy()
		second.Name = v.Name + "-e-1"
		second.Spec.Active = false
		second.Spec.NodeID = spec.MigratingTo
		s.Engines[second.Name] = second
	}

	for i, node := range spec.On {
		if err := s.addReplicaAt(v, e, spec, i, node); err != nil {
			return err
		}
	}

	return nil
}

func (s *State) addReplicaAt(v *lh.Volume, e *lh.Engine, spec VolumeSpec, i int, node string) error {
	uuid, err := s.firstDisk(node, v.Spec.DataEngine)
	if err != nil {
		return err
	}

	r := newReplica(v, e, "")
	r.Name = v.Name + "-r-" + digest(v.Name, fmt.Sprint(i))[:8]
	r.Namespace = s.Namespace
	r.Spec.NodeID = node
	r.Spec.DiskID = uuid
	setLabels(r)

	if !spec.NeverUsed {
		r.Spec.HealthyAt, r.Spec.LastHealthyAt = s.stamp(), s.stamp()
	}

	if slices.Contains(spec.Failed, node) {
		r.Spec.FailedAt, r.Spec.LastFailedAt = s.stamp(), s.stamp()
	}

	s.Replicas[r.Name] = r

	return nil
}

// firstDisk returns the UUID of a node's first disk for a data engine.
func (s *State) firstDisk(node string, engine lh.DataEngine) (string, error) {
	n := s.Nodes[node]
	if n == nil {
		return "", fmt.Errorf("there is no node %s", node)
	}

	for _, name := range sortedKeys(n.Spec.Disks) {
		if uuid := n.Status.DiskStatus[name].DiskUUID; uuid != "" && engineFor(n.Spec.Disks[name]) == engine {
			return uuid, nil
		}
	}

	return "", fmt.Errorf("node %s has no disk that was ready", node)
}

// AddBackingImage adds a backing image with a complete copy on the first disk of each node.
func (s *State) AddBackingImage(name string, size int64, nodes []string) error {
	image := &lh.BackingImage{
		ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: s.Namespace},
		Spec: lh.BackingImageSpec{
			MinNumberOfCopies: max(1, len(nodes)),
			DiskFileSpecMap:   map[string]lh.BackingImageDiskFileSpec{},
		},
		Status: lh.BackingImageStatus{RealSize: size, DiskFileStatusMap: map[string]lh.BackingImageDiskFileStatus{}},
	}

	for _, node := range nodes {
		uuid, err := s.firstDisk(node, lh.DataEngineV1)
		if err != nil {
			return err
		}

		image.Spec.DiskFileSpecMap[uuid] = lh.BackingImageDiskFileSpec{}
		image.Status.DiskFileStatusMap[uuid] = lh.BackingImageDiskFileStatus{State: lh.FileReady}
	}

	s.BackingImages[name] = image

	return nil
}
