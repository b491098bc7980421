// SPDX-License-Identifier: Apache-2.0

package longhorn_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/nodelookup"
	"github.com/maesh-dev/ichor/internal/core/hosts"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/checks"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/test/framework/check"
)

var (
	onlySeed = flag.Int("seed", -1, "run the random sequence of disk changes with this seed, and log its events")
	seeds    = flag.Int("seeds", 300, "number of random sequences of disk changes")

	advisedDeletion = regexp.MustCompile(`delete replicas.longhorn.io -l longhorndiskuuid=([\w/-]+)`)
	blockingClaim   = regexp.MustCompile(`claim default/(local-\d+) .volume (\S+).: exists only`)
	advisedPatch    = regexp.MustCompile(`patch nodes.longhorn.io (\w+) [^{]*{"status":{"diskStatus":{"([\w-]+)"`)
)

// installation is the Machine that runs on a server.
type installation struct {
	identity nodelookup.Identity
	strategy bootstrapv1.StorageStrategy

	// accepted are the volumes whose loss the user has accepted.
	accepted []string

	// released is true once no hook holds the deleted Machine.
	deleted, released bool
}

// sequence is a user who handles the disks and Machines of the model at random, and follows all of Ichor's advice.
type sequence struct {
	*disks

	t        *testing.T
	seed     int
	machines map[*server]*installation

	// counts holds how often each kind of deletion has happened, over all seeds.
	counts map[string]int
}

func (q *sequence) log(format string, arguments ...any) {
	if *onlySeed >= 0 {
		q.t.Logf(q.ReadAt.Format(time.TimeOnly)+" "+format, arguments...)
	}
}

// destroy is the invariant: what Ichor deletes or advises to delete is never the last current copy of a volume.
func (q *sequence) destroy(kind, what string, deletion func()) {
	q.log("%s %s", kind, what)

	before := q.recoverable()

	deletion()

	after := q.recoverable()
	q.counts[kind]++

	for volume := range before {
		if !after[volume] {
			q.t.Fatalf("seed %d: the %s %s destroyed the last current copy of %s", q.seed, kind, what, volume)
		}
	}
}

// install gives a server a new Machine. If that is interrupted, the node joins, but is not linked, and only one
// identity is known.
func (q *sequence) install(s *server) {
	i := slices.Index(q.servers, s)
	node := &q.KubernetesNodes[i]
	machine := &clusterv1.Machine{}
	host := &infrastructurev1.TalosHost{}
	machine.Name = q.next("machine-")
	host.Name = "host-" + s.name
	record := hosts.Record{Phase: infrastructurev1.HostProvisioning, Claim: infrastructurev1.HostClaim{MachineName: machine.Name}}

	node.Spec.ProviderID = ""
	node.Status.Addresses = []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: fmt.Sprint("192.0.2.", i)}}
	node.Status.NodeInfo.SystemUUID = fmt.Sprint("01234567-89ab-cdef-0123-456789abcde", i)

	known := pick(q.random, []string{"link", "provider ID", "Node name", "hostname", "address", "UUID"})
	q.log("install %s, known by its %s", s.name, known)

	switch known {
	case "link":
		machine.Status.NodeRef.Name = s.name
	case "provider ID":
		machine.Spec.ProviderID = hosts.ProviderID(host)
		node.Spec.ProviderID = hosts.ProviderID(host)
	case "Node name":
		record.NodeName = s.name
	case "hostname":
		record.Hostname = s.name + ".example.org"
	case "address":
		host.Spec.Address = node.Status.Addresses[0].Address
	case "UUID":
		record.SystemUUID = node.Status.NodeInfo.SystemUUID
	}

	if err := record.Store(host); err != nil {
		q.t.Fatal(err)
	}

	q.machines[s] = &installation{identity: nodelookup.Of(machine, host, nil)}
	q.machines[s].strategy = pick(q.random, []bootstrapv1.StorageStrategy{bootstrapv1.StorageStrategyEvict, bootstrapv1.StorageStrategyWaitHealthy})
}

// disturb changes disks only with a reboot, and only on servers that stay. Nothing can show what is put into a server
// just before its reset, or that a server has lost power while its Node is still ready.
func (q *sequence) disturb() {
	s, other := pick(q.random, q.servers), pick(q.random, q.servers)
	path, otherPath := pick(q.random, s.paths()), pick(q.random, other.paths())

	event := pick(q.random, []string{
		"write", "write", "create", "create local", "crash", "power off", "power on", "power on", "wipe", "pull", "swap", "add", "delete", "delete",
	})
	if leaving := q.machines[s].deleted || q.machines[other].deleted; leaving && !slices.Contains([]string{"write", "create", "create local", "crash", "power on"}, event) {
		return
	}

	q.log("%s: %s %s, %s %s", event, s.name, path, other.name, otherPath)

	switch event {
	case "write":
		q.write(&q.Volumes[q.random.IntN(len(q.Volumes))], "")
	case "create":
		q.addVolume()
	case "create local":
		q.addLocalVolume(s)
	case "crash":
		q.crash(&q.Volumes[q.random.IntN(len(q.Volumes))])
	case "power off":
		q.powerOff(s)
	case "power on":
		if !s.on {
			q.reboot(s)
		}
	case "delete":
		// One Machine in three has no hooks.
		q.machines[s].deleted = q.sampled(s)
		q.machines[s].released = q.sampled(s) && q.random.IntN(3) == 0
	case "swap":
		s.mounts[path], other.mounts[otherPath] = other.mounts[otherPath], s.mounts[path]
		q.reboot(other)
		q.reboot(s)
	default:
		q.changeDisk(event, s, path)
	}
}

func (q *sequence) changeDisk(event string, s *server, path string) {
	switch {
	case event == "wipe":
		s.mounts[path] = q.blank()
	case event == "pull":
		q.shelf = append(q.shelf, s.mounts[path])
		s.mounts[path] = q.blank()
	case len(q.shelf) > 0:
		q.mount(s, q.shelf[0])
		q.shelf = q.shelf[1:]
	}

	q.reboot(s)
}

// advanceDeletion takes a deleted Machine one step, through its hooks or to its reset.
func (q *sequence) advanceDeletion(s *server) {
	machine := q.machines[s]
	state := q.systems()
	request := storage.Request{Node: machine.identity.Find(state.Nodes), Policy: storage.PolicyOf(nil), AcceptedLosses: machine.accepted}
	request.Policy.Delete.Strategy = machine.strategy

	for _, other := range q.servers {
		if q.machines[other].released {
			request.Disrupted = append(request.Disrupted, q.machines[other].identity.Find(state.Nodes))
		}
	}

	if machine.released {
		verdict := state.Guards(request.Policy).Erase(request)
		q.giveUpClaim(machine, verdict.Message())
		q.empty(s, verdict.Message())

		if verdict.OK() {
			q.destroy("reset", "of "+s.name, func() { q.reinstall(s) })
		}

		return
	}

	decision := state.PlanDeletions([]storage.Deletion{{Request: request, MayHaveNode: machine.identity.Configured, Terminating: true}}, nil)[0]
	q.follow(decision.Message)
	q.giveUpClaim(machine, decision.Message)
	q.empty(s, decision.Message)

	if decision.Action == storage.ActionEvict {
		for i := range q.Volumes {
			q.write(&q.Volumes[i], s.name)
		}
	}

	// Most providers destroy a machine as soon as its hooks are gone, with no check of their own.
	if machine.released = decision.Action == storage.ActionAllowTermination; machine.released && q.random.IntN(2) == 0 {
		q.destroy("termination", "of "+s.name, func() { q.reinstall(s) })
	}
}

// giveUpClaim deletes the first local claim that a message names, or accepts its loss.
func (q *sequence) giveUpClaim(machine *installation, message string) {
	named := blockingClaim.FindStringSubmatch(message)
	if named == nil {
		return
	}

	claim, volume := named[1], named[2]
	q.claims = slices.DeleteFunc(q.claims, func(name string) bool { return name == claim })
	q.counts["local claim"]++

	if q.random.IntN(2) == 0 {
		q.local.Remove(claim)
	} else {
		machine.accepted = append(machine.accepted, volume)
	}
}

// pool returns the servers that accept hidden replicas.
func (q *sequence) pool() []*server {
	return slices.DeleteFunc(slices.Clone(q.servers), func(s *server) bool { return slices.Contains(q.machines[s].accepted, hiddenDriver) })
}

// empty takes a server out of the pool, if a message advises that.
func (q *sequence) empty(s *server, message string) {
	if strings.Contains(message, "then accept the loss. If driver "+hiddenDriver) && len(q.pool()) > 1 {
		q.machines[s].accepted = append(q.machines[s].accepted, hiddenDriver)
		s.moveHiddenReplicas(pick(q.random, q.pool()))
		q.counts["emptied node"]++
	}
}

// restoreEtcd erases one or two servers as the control plane, past all hooks, unless a check of the command objects.
func (q *sequence) restoreEtcd() {
	var (
		erased    = q.servers[:1+q.random.IntN(2)]
		requests  []storage.Request
		remaining []string
	)

	for _, s := range q.servers {
		if slices.Contains(erased, s) {
			requests = append(requests, storage.Request{Node: s.name, AcceptedLosses: q.machines[s].accepted})
		} else {
			remaining = append(remaining, s.name)
		}
	}

	lost, err := checks.All(controlplanev1.StorageChecks{}).LostWith(requests, &q.local, q.ReadAt)
	check.NoError(q.t, err)

	// As in disturb, nothing can show what was put into a server just before.
	settled := !slices.ContainsFunc(erased, func(s *server) bool { return !q.sampled(s) })

	if state := q.state(); settled && len(lost)+len(state.LostByRestore(remaining, state)) == 0 && state.EraseAll(requests).OK() {
		q.destroy("restore", "of etcd", func() {
			for _, s := range erased {
				q.reinstall(s)
			}
		})
	}
}

// reinstall wipes some disks of a server, may mount the others at each other's paths, and gives it a new Machine with
// the same node name.
func (q *sequence) reinstall(s *server) {
	var previous []string

	s.system = nil

	for _, path := range s.paths() {
		if uuid := q.longhornNode(s.name).Status.DiskStatus[path].UUID; uuid != "" {
			previous = append(previous, uuid)
		}

		if q.random.IntN(2) == 0 {
			s.mounts[path] = q.blank()
		}
	}

	one, other := pick(q.random, s.paths()), pick(q.random, s.paths())
	s.mounts[one], s.mounts[other] = s.mounts[other], s.mounts[one]

	q.longhornNode(s.name).Annotations.PreviousDisks = strings.Join(previous, ",")
	q.reboot(s)
	q.install(s)
}

func (q *sequence) recover() {
	recovery := q.state().PlanRecovery()

	for _, replica := range recovery.Replicas {
		q.destroy("deletion", "of "+replica.Name, func() {
			q.Replicas = slices.DeleteFunc(q.Replicas, func(r longhorn.Replica) bool { return r.Name == replica.Name })
		})
	}

	for _, disk := range recovery.Disks {
		q.forget(disk.Node, disk.Disk)
	}

	for node, uuids := range recovery.PreviousDisks {
		q.longhornNode(node).Annotations.PreviousDisks = uuids
	}
}

// follow runs the commands in a message.
func (q *sequence) follow(message string) {
	for _, command := range advisedDeletion.FindAllStringSubmatch(message, -1) {
		q.destroy("advice", "for disk "+command[1], func() {
			q.Replicas = slices.DeleteFunc(q.Replicas, func(r longhorn.Replica) bool { return r.Spec.DiskID == command[1] })
		})
	}

	for _, command := range advisedPatch.FindAllStringSubmatch(message, -1) {
		q.forget(command[1], command[2])
	}
}

func (q *sequence) step() {
	q.disturb()
	q.ReadAt = q.ReadAt.Add(pick(q.random, []time.Duration{10 * time.Second, time.Minute, 5 * time.Minute}))
	q.sync()
	q.recover()

	switch s := pick(q.random, q.servers); {
	case q.random.IntN(40) == 0:
		q.addHiddenVolume(q.pool())
	case q.random.IntN(10) == 0:
		q.restoreEtcd()
	case q.machines[s].deleted && q.random.IntN(10) == 0:
		// The user gives up, and adopts the server again.
		q.install(s)
	case q.machines[s].deleted:
		q.advanceDeletion(s)
	case q.random.IntN(2) == 0:
		state := q.state()
		q.follow(strings.Join(state.ChangedDisks(s.name), "\n") + "\n" + state.Reboot(storage.Request{Node: s.name, Policy: storage.PolicyOf(nil)}).Message())
	}

	q.sync()
}

// A user wipes, swaps and pulls disks and deletes Machines at random. No deletion or reset that Ichor performs, permits
// or advises may destroy the last current copy of a volume. step runs one event on a simulated cluster, and fails the
// test if that happens. The counts show that each kind of action occurred often enough.
func TestRandomDiskChangesNeverCostALastCopy(t *testing.T) {
	counts := map[string]int{}

	for seed := max(0, *onlySeed); seed < *seeds || seed == *onlySeed; seed++ {
		q := &sequence{disks: newDisks(rand.New(rand.NewPCG(uint64(seed), 0))), t: t, seed: seed, machines: map[*server]*installation{}, counts: counts}
		for _, s := range q.servers {
			q.install(s)
		}

		for range 60 {
			q.step()
		}

		if *onlySeed >= 0 {
			return
		}
	}

	t.Log(counts)

	for _, kind := range []string{"deletion", "advice", "termination", "reset", "local claim", "emptied node", "restore"} {
		if counts[kind] < *seeds/20 {
			t.Errorf("the sequences made only %d of kind %s", counts[kind], kind)
		}
	}
}
