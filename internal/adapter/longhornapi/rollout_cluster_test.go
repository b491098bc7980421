// SPDX-License-Identifier: Apache-2.0

package longhornapi_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	jsonpatch "github.com/evanphx/json-patch/v5"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/maesh-dev/ichor/test/sim/longhornsim"
	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
	"github.com/maesh-dev/ichor/test/sim/longhornsim/model"
)

// This file plays Kubernetes, the workloads and the user for the rollouts in rollout_test.go.

const (
	tick = 30 * time.Second

	// busyPeriod is limited because each Job restarts Longhorn's replica-replenishment-wait-interval.
	busyPeriod = 10 * time.Minute

	bothDisks = `[{"name": "files", "path": "/var/mnt/longhorn", "allowScheduling": true},
		{"name": "block", "path": "/dev/longhorn", "diskType": "block", "allowScheduling": true}]`
)

// cluster is a random Longhorn installation with its workloads.
type cluster struct {
	world

	t      *testing.T
	random *rand.Rand
	serial int

	// pods are keyed by the volume that they use.
	pods map[string]*pod

	// busyUntil is the time until which Jobs and Longhorn's tasks start.
	busyUntil time.Time

	// drained is the node whose pods are evicted.
	drained string
}

// pod uses a volume. That of a Job ends, and any other is recreated. A pinned one runs only beside its volume's first replica.
type pod struct {
	node   string
	ends   time.Time
	pinned bool
}

func pick[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

func newCluster(t *testing.T, random *rand.Rand) *cluster {
	c := &cluster{world: newWorld(t, nil), t: t, random: random, pods: map[string]*pod{}}
	c.Reality.Pace.RebuildBytes = 20 << 20

	onOrOff := func() string { return pick(random, "true", "false") }
	c.Settings = map[string]string{
		model.SettingCreateDefaultDiskLabeled: "true", model.SettingV2DataEngine: "true",
		model.SettingNodeDrainPolicy: pick(random,
			model.DrainBlockIfLastReplica, model.DrainAllowIfStopped, model.DrainAlwaysAllow, model.DrainEvict, model.DrainEvictIfLastReplica),
		model.SettingOfflineRebuilding:        pick(random, "false", "false", "true"),
		model.SettingConcurrentRebuildPerNode: pick(random, "5", "5", "1", "0"),
		model.SettingReplenishmentWait:        pick(random, "0", "120", "600"),
		model.SettingDetachWhenCordoned:       onOrOff(), model.SettingClusterAutoscaler: onOrOff(),
		model.SettingDisableCordonedNodes: onOrOff(), model.SettingAutoSalvage: onOrOff(),
	}

	for range 3 + random.IntN(2) {
		c.addNode(c.unique("node"))
	}

	c.wait(tick)

	for _, kind := range []string{"idle", "idle", "used", "shared", "best-effort", "standby", "manual", "single", "strict-local", "opt-out", "new"} {
		if kind == "idle" || random.IntN(2) == 0 {
			c.addVolume(kind)
		}
	}

	c.logf("settings %v", c.Settings)

	return c
}

func (c *cluster) logf(format string, arguments ...any) {
	c.t.Helper()
	c.t.Logf("%s %s", c.Now.Format(time.TimeOnly), fmt.Sprintf(format, arguments...))
}

func (c *cluster) unique(prefix string) string {
	c.serial++

	return fmt.Sprint(prefix, "-", c.serial)
}

func (c *cluster) nodes() []string { return slices.Sorted(maps.Keys(c.KubeNodes)) }

// addNode adds a machine with empty disks.
func (c *cluster) addNode(name string) {
	node := longhornsim.NewNode(name)
	node.Status.NodeInfo.SystemUUID = c.unique("machine")
	node.Labels[model.LabelCreateDefaultDisk] = "config"
	node.Annotations = map[string]string{model.AnnotationDisks: bothDisks}
	c.KubeNodes[name] = node
}

func (c *cluster) addVolume(kind string) {
	name := c.unique(kind)
	nodes := c.nodes()
	c.random.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })

	engine := pick(c.random, lh.DataEngineV1, lh.DataEngineV2)
	volume := longhornsim.NewVolume(name).Size(2<<30, 1<<30).Engine(engine).On(nodes[:2+c.random.IntN(2)]...)

	switch kind {
	case "used":
		c.pods[name] = &pod{}
	case "shared":
		c.pods[name] = &pod{}

		volume.Shared()
	case "best-effort":
		c.pods[name] = &pod{}

		volume.Locality(lh.DataLocalityBestEffort)
	case "standby":
		volume.Standby()
	case "manual":
		volume.AttachedInUI(pick(c.random, nodes...))
	case "single":
		c.pods[name] = &pod{pinned: true}

		volume.On(nodes[0])
	case "strict-local":
		c.pods[name] = &pod{pinned: true}

		volume.On(nodes[0]).Locality(lh.DataLocalityStrictLocal)
	case "opt-out":
		volume.WithoutOfflineRebuilding()
	case "new":
		volume.NeverUsed()
	}

	c.Expect(longhornsim.AddVolumes(c.State, volume)).To(Succeed())
	c.logf("volume %s, engine %s, on %v", name, engine, c.replicaNodes(name))
}

func (c *cluster) replicaNodes(volume string) (nodes []string) {
	for _, r := range byName(c.Replicas) {
		if r.Spec.VolumeName == volume && r.Spec.FailedAt == "" {
			nodes = append(nodes, r.Spec.NodeID)
		}
	}

	return nodes
}

func (c *cluster) setReady(node string, status corev1.ConditionStatus) {
	c.KubeNodes[node].Status.Conditions[0].Status = status
}

func (c *cluster) schedulable(node string) bool {
	return c.Alive(node) && !c.KubeNodes[node].Spec.Unschedulable
}

// advance lets one tick pass.
func (c *cluster) advance() {
	for _, v := range byName(c.Volumes) {
		c.startWork(v)
		c.runPod(v.Name)
	}

	for name, p := range c.Pods {
		if p.Spec.NodeName == c.drained && p.Labels[model.LabelComponent] == model.ComponentShareManager {
			delete(c.Pods, name)
		}
	}

	c.wait(tick)

	for _, p := range byName(c.Pods) {
		if p.UID == "" && !model.IsManagerPod(p) {
			p.UID = types.UID(c.unique("pod"))
			p.Status.Conditions[0].LastTransitionTime = metav1.NewTime(c.Now)
		}
	}
}

// startWork starts Jobs, and tasks such as backups. A volume with one replica gets none, because they would fault it
// during a reboot.
func (c *cluster) startWork(v *lh.Volume) {
	if c.Now.After(c.busyUntil) || v.Spec.NumberOfReplicas == 1 {
		return
	}

	acceptsJobs := c.pods[v.Name] == nil && !v.Spec.Standby && !strings.HasPrefix(v.Name, "manual")

	switch chance := c.random.IntN(60); {
	case chance < 6 && acceptsJobs:
		c.pods[v.Name] = &pod{ends: c.Now.Add(time.Duration(2+c.random.IntN(3)) * tick)}
	case chance == 6:
		task := pick(c.random, model.Backup, model.Snapshot, model.Purge, model.Restore, model.Expansion, model.Clone, model.CloneSource)
		c.StartTask(v.Name, task, time.Duration(1+c.random.IntN(3))*tick)
	}
}

// runPod ends, evicts and schedules the pod of a volume, and keeps its attachment ticket.
func (c *cluster) runPod(volume string) {
	p := c.pods[volume]
	attachment := &c.VolumeAttachments[volume].Spec
	delete(attachment.AttachmentTickets, "pod")

	switch {
	case p == nil:
		return
	case !p.ends.IsZero() && !c.Now.Before(p.ends):
		delete(c.pods, volume)

		return
	case p.node != "" && (p.node == c.drained || !c.Alive(p.node)):
		p.node = ""

		return
	case p.node == "":
		nodes := c.nodes()
		if p.pinned {
			nodes = c.UsableCopies(volume)
		}

		if nodes = slices.DeleteFunc(nodes, func(node string) bool { return !c.schedulable(node) }); len(nodes) == 0 {
			return
		}

		p.node = pick(c.random, nodes...)
	}

	if attachment.AttachmentTickets == nil {
		attachment.AttachmentTickets = map[string]lh.AttachmentTicket{}
	}

	attachment.AttachmentTickets["pod"] = lh.AttachmentTicket{ID: "pod", Type: lh.AttacherCSI, NodeID: p.node}
}

// evictInstanceManagers evicts those that have no PodDisruptionBudget, and reports whether none is left.
func (c *cluster) evictInstanceManagers(node string) (done bool) {
	done = true

	for name, p := range c.Pods {
		switch {
		case p.Spec.NodeName != node || p.Labels[model.LabelComponent] != model.ComponentInstanceManager:
		case c.Budgets[name] == nil:
			delete(c.Pods, name)
		default:
			done = false
		}
	}

	return done
}

var patchCommand = regexp.MustCompile(`kubectl -n longhorn-system patch (\w+)\.longhorn\.io (\S+) --type=merge -p '([^']+)'`)

// follow runs the commands of a message.
func (c *cluster) follow(message string) {
	commands := patchCommand.FindAllStringSubmatch(message, -1)
	c.Expect(commands).NotTo(BeEmpty(), "the user must act, but has no command: %s", message)

	for _, command := range commands {
		switch resource, name, patch := command[1], command[2], command[3]; resource {
		case "volumes":
			// Longhorn changes the locality of a strict-local volume only while it is detached.
			if c.Volumes[name].Spec.DataLocality == lh.DataLocalityStrictLocal {
				c.Expect(message).To(ContainSubstring("detach it"))
				delete(c.pods, name)
			}

			c.Volumes[name] = patched(c, c.Volumes[name], patch)
		case "volumeattachments":
			c.VolumeAttachments[name] = patched(c, c.VolumeAttachments[name], patch)
		case "settings":
			c.Settings[name] = patched(c, &lh.Setting{Value: c.Settings[name]}, patch).Value
		default:
			c.t.Fatalf("unexpected command %s", command[0])
		}
	}
}

func patched[T any](g Gomega, object *T, patch string) *T {
	before, err := json.Marshal(object)
	g.Expect(err).NotTo(HaveOccurred())

	after, err := jsonpatch.MergePatch(before, []byte(patch))
	g.Expect(err).NotTo(HaveOccurred())

	result := new(T)
	g.Expect(json.Unmarshal(after, result)).To(Succeed())

	return result
}

// describe lists the volumes for the message of a failure.
func (c *cluster) describe() string {
	var text strings.Builder

	for _, v := range byName(c.Volumes) {
		fmt.Fprintf(&text, "\n%s %s %s on %q, wants %d, offline rebuilding %s, tickets %v", v.Name, v.Status.State, v.Status.Robustness,
			v.Status.CurrentNodeID, v.Spec.NumberOfReplicas, v.Spec.OfflineRebuilding, byName(c.VolumeAttachments[v.Name].Spec.AttachmentTickets))

		for _, r := range byName(c.Replicas) {
			if r.Spec.VolumeName == v.Name {
				fmt.Fprintf(&text, "\n  %s: %s, healthy %q, failed %q, evicting %t", r.Spec.NodeID, r.Status.CurrentState, r.Spec.HealthyAt, r.Spec.FailedAt, r.Spec.EvictionRequested)
			}
		}
	}

	return text.String()
}
