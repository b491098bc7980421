// SPDX-License-Identifier: Apache-2.0

package longhorn_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/siderolabs/gen/xslices"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/test/framework/storagetest"
)

// platter is a physical disk. It holds a version of the data of each replica that was written to it.
type platter struct {
	uuid string
	data map[string]int
}

// server is a physical machine. Each of its disks is mounted at the path of the Longhorn disk of that name.
type server struct {
	name   string
	mounts map[string]*platter

	// system names the claims whose data is on the system disk.
	system []string

	on bool

	// controllers is when longhorn-manager starts its controllers. Its pod is ready from the boot.
	controllers time.Time
}

// disks is a model of Longhorn that knows where the data is. Its objects are those of the cluster. Volumes are attached
// only for the moment of a write.
type disks struct {
	*cluster

	random  *rand.Rand
	servers []*server
	shelf   []*platter

	// local has the objects of the local volumes, and claims the names of those whose data the user wants.
	local  storagetest.Source
	claims []string

	// versions counts the writes to each volume.
	versions map[string]int
	serial   int

	// marksDisks is true from Longhorn 1.11, where the disks of a node that is down are not ready.
	marksDisks bool
}

func newDisks(random *rand.Rand) *disks {
	m := &disks{cluster: given{}.build(), random: random, versions: map[string]int{}, marksDisks: random.IntN(2) == 0}
	m.ReadAt = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

	for _, n := range m.Nodes {
		s := &server{name: n.Name, on: true, mounts: map[string]*platter{"disk": {uuid: n.Name + "/disk", data: map[string]int{}}}}
		m.servers = append(m.servers, s)
		m.mount(s, m.blank())
	}

	m.sync()

	for range 3 {
		m.addVolume()
	}

	return m
}

func pick[T any](random *rand.Rand, from []T) T { return from[random.IntN(len(from))] }

func (m *disks) next(prefix string) string {
	m.serial++

	return fmt.Sprint(prefix, m.serial)
}

func (m *disks) blank() *platter { return &platter{uuid: m.next("uuid-"), data: map[string]int{}} }

func (m *disks) longhornNode(name string) *longhorn.Node {
	return find(m.Nodes, func(n longhorn.Node) bool { return n.Name == name })
}

func (s *server) paths() []string { return slices.Sorted(maps.Keys(s.mounts)) }

// mount adds a Longhorn disk, whose name sorts before or after the others.
func (m *disks) mount(s *server, p *platter) {
	name := m.next(pick(m.random, []string{"added-", "old-"}))
	s.mounts[name] = p
	m.longhornNode(s.name).Spec.Disks[name] = longhorn.DiskSpec{Path: name, AllowScheduling: true}
}

func (m *disks) powerOff(s *server) {
	s.on = false
	m.sync()
}

func (m *disks) reboot(s *server) {
	m.powerOff(s)
	s.on = true
	s.controllers = m.ReadAt.Add(time.Duration(m.random.IntN(120)) * time.Second)
	managerPod(s.name, func(p *longhorn.ManagerPod) { p.Status.Conditions[0].LastTransitionTime = metav1.NewTime(m.ReadAt) })(m.cluster)
}

// sampled follows controller/monitor/disk_monitor.go.
func (m *disks) sampled(s *server) bool { return s.on && m.ReadAt.Sub(s.controllers) >= 30*time.Second }

// sync does what the kubelets and Longhorn's node controller do.
func (m *disks) sync() {
	for i, s := range m.servers {
		n := m.longhornNode(s.name)
		pod := &m.InstanceManagerPods[i]
		n.Status.Conditions = notReady("")
		m.KubernetesNodes[i].Status.Conditions = notReady("")
		pod.Status.Conditions = nil

		if s.on {
			n.Status.Conditions, m.KubernetesNodes[i].Status.Conditions = ready(), ready()
		}

		if s.on && !m.ReadAt.Before(s.controllers) {
			pod.Status.Conditions = longhorn.PodConditions{{Type: "Ready", Status: "True", LastTransitionTime: metav1.NewTime(s.controllers)}}
		}

		for _, path := range s.paths() {
			n.Status.DiskStatus[path] = m.diskStatus(s, path, n.Status.DiskStatus[path])
		}
	}
}

// diskStatus follows syncDiskStatus in controller/node_controller.go.
func (m *disks) diskStatus(s *server, path string, status longhorn.DiskStatus) longhorn.DiskStatus {
	switch uuid := s.mounts[path].uuid; {
	case !s.on && m.marksDisks:
		status.Conditions = notReady("NodeNotReady")
	case !m.sampled(s):
	case status.UUID != "" && status.UUID != uuid:
		status.Conditions = notReady("DiskFilesystemChanged")
	default:
		status = longhorn.DiskStatus{UUID: uuid, Conditions: ready(), StorageMaximum: 1000 * gib, StorageAvailable: 1000 * gib}

		for i := range m.Replicas {
			if m.Replicas[i].Spec.DiskID == uuid {
				m.Replicas[i].Spec.NodeID = s.name
			}
		}
	}

	return status
}

// working returns the disks of a server on which a replica can run.
func (m *disks) working(s *server) (found []*platter) {
	for _, path := range s.paths() {
		if p := s.mounts[path]; m.sampled(s) && m.longhornNode(s.name).Status.DiskStatus[path].UUID == p.uuid {
			found = append(found, p)
		}
	}

	return found
}

// running returns the disk from which a replica can serve, or nil.
func (m *disks) running(r *longhorn.Replica) *platter {
	for _, s := range m.servers {
		for _, p := range m.working(s) {
			if p.uuid == r.Spec.DiskID && r.Spec.FailedAt == "" {
				return p
			}
		}
	}

	return nil
}

func (m *disks) replicasOf(volume string) (replicas []*longhorn.Replica) {
	for i := range m.Replicas {
		if m.Replicas[i].Spec.VolumeName == volume {
			replicas = append(replicas, &m.Replicas[i])
		}
	}

	return replicas
}

func (m *disks) addVolume() {
	name := m.next("volume-")
	all(volume(name, ""), wantsReplicas(1+m.random.IntN(2)))(m.cluster)
	m.versions[name] = 1

	if m.rebuild(m.volume(), ""); len(m.replicasOf(name)) == 0 {
		m.Volumes = m.Volumes[:len(m.Volumes)-1]
	}
}

// write attaches a volume if any replica can serve it. The others fail, and are replaced where possible. It evicts a
// node, if given.
func (m *disks) write(v *longhorn.Volume, evicted string) {
	replicas := m.replicasOf(v.Name)

	// The engine cannot start with a corrupt replica.
	for _, r := range replicas {
		if p := m.running(r); p != nil && p.data[r.Name] == corrupt {
			m.fail(r)
		}
	}

	if !slices.ContainsFunc(replicas, func(r *longhorn.Replica) bool { return m.running(r) != nil }) {
		return
	}

	m.versions[v.Name]++

	for _, r := range replicas {
		if p := m.running(r); p != nil {
			p.data[r.Name] = m.versions[v.Name]
			r.Spec.LastHealthyAt = m.stamp()
		} else {
			m.fail(r)
		}
	}

	if complete := m.rebuild(v, evicted); complete {
		m.Replicas = slices.DeleteFunc(m.Replicas, func(r longhorn.Replica) bool {
			return r.Spec.VolumeName == v.Name && (r.Spec.NodeID == evicted || r.Spec.FailedAt != "")
		})
	}
}

// corrupt is the version of data that cannot be read.
const corrupt = -1

func (m *disks) stamp() string { return m.ReadAt.Format(time.RFC3339) }

func (m *disks) fail(r *longhorn.Replica) {
	r.Spec.FailedAt, r.Spec.LastFailedAt = m.stamp(), m.stamp()
}

// crash fails all replicas of a volume at once. Auto-salvage then clears the failure of one, which may be corrupt.
func (m *disks) crash(v *longhorn.Volume) {
	replicas := m.replicasOf(v.Name)
	if len(replicas) < 2 || m.running(replicas[0]) == nil {
		return
	}

	salvaged := replicas[0]
	if m.random.IntN(2) == 0 {
		m.running(salvaged).data[salvaged.Name] = corrupt
	}

	for _, r := range replicas {
		m.fail(r)
	}

	salvaged.Spec.FailedAt = ""
}

// addLocalVolume writes to the system disk of a server, which no reinstallation keeps.
func (m *disks) addLocalVolume(s *server) {
	volume, claim := storagetest.LocalVolume(m.next("local-"), s.name)
	m.local.Objects = append(m.local.Objects, volume, claim)
	m.claims = append(m.claims, claim.Name)
	s.system = append(s.system, claim.Name)
}

// hiddenDriver places replicas where it likes, and its volumes do not show where.
const hiddenDriver = "linstor.csi.linbit.com"

// addHiddenVolume puts one or two replicas on the system disks of the pool. Its affinity, if any, names a node that can mount it.
func (m *disks) addHiddenVolume(pool []*server) {
	volume, claim := storagetest.LocalVolume(m.next("hidden-"), pick(m.random, m.servers).name)
	volume.Spec.PersistentVolumeSource = corev1.PersistentVolumeSource{CSI: &corev1.CSIPersistentVolumeSource{Driver: hiddenDriver}}

	if m.random.IntN(2) == 0 {
		volume.Spec.NodeAffinity = nil
	}

	m.local.Objects = append(m.local.Objects, volume, claim)
	m.claims = append(m.claims, claim.Name)

	for range 1 + m.random.IntN(2) {
		s := pick(m.random, pool)
		s.system = append(s.system, claim.Name)
	}
}

// moveHiddenReplicas does what the driver's own tools do.
func (s *server) moveHiddenReplicas(to *server) {
	hidden := func(claim string) bool { return strings.HasPrefix(claim, "hidden-") }
	to.system = append(to.system, xslices.Filter(s.system, hidden)...)
	s.system = slices.DeleteFunc(s.system, hidden)
}

// systems returns all storage, as a controller sees it.
func (m *disks) systems() storage.Cluster {
	return withLocalVolumes(m.state(), &m.local)
}

// rebuild reports whether the volume has all its replicas on other nodes than the evicted one.
func (m *disks) rebuild(v *longhorn.Volume, evicted string) bool {
	nodes := map[string]bool{}

	for _, r := range m.replicasOf(v.Name) {
		if r.Spec.FailedAt == "" && r.Spec.NodeID != evicted {
			nodes[r.Spec.NodeID] = true
		}
	}

	for _, i := range m.random.Perm(len(m.servers)) {
		s := m.servers[i]

		accepts := s.name != evicted && m.longhornNode(s.name).Spec.AllowScheduling && len(m.working(s)) > 0
		if !accepts || nodes[s.name] || len(nodes) >= v.Spec.NumberOfReplicas {
			continue
		}

		p := pick(m.random, m.working(s))
		r := longhorn.Replica{Metadata: longhorn.Metadata{Name: m.next("replica-")}}
		r.Spec.VolumeName = v.Name
		r.Spec.NodeID = s.name
		r.Spec.DiskID = p.uuid
		r.Spec.Active = true
		r.Spec.HealthyAt = earlier
		m.Replicas = append(m.Replicas, r)
		p.data[r.Name] = m.versions[v.Name]
		nodes[s.name] = true
	}

	return len(nodes) >= v.Spec.NumberOfReplicas
}

// recoverable returns the volumes that have a replica whose current data is on any physical disk, wherever that is.
func (m *disks) recoverable() map[string]bool {
	platters := slices.Clone(m.shelf)
	volumes := map[string]bool{}
	for _, s := range m.servers {
		platters = slices.AppendSeq(platters, maps.Values(s.mounts))

		for _, claim := range s.system {
			if slices.Contains(m.claims, claim) {
				volumes[claim] = true
			}
		}
	}

	for _, r := range m.Replicas {
		if slices.ContainsFunc(platters, func(p *platter) bool { return p.data[r.Name] == m.versions[r.Spec.VolumeName] }) {
			volumes[r.Spec.VolumeName] = true
		}
	}

	return volumes
}

// forget applies longhorn.ForgetDiskPatch.
func (m *disks) forget(node, disk string) {
	status := m.longhornNode(node).Status.DiskStatus[disk]
	status.UUID = ""
	m.longhornNode(node).Status.DiskStatus[disk] = status
}
