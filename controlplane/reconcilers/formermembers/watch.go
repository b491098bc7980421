// SPDX-License-Identifier: Apache-2.0

package formermembers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/siderolabs/gen/xslices"
	"github.com/siderolabs/talos/pkg/machinery/constants"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/events"
	"k8s.io/utils/clock"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/controller/resetguard"
	"github.com/maesh-dev/ichor/internal/core/apiendpoint"
	"github.com/maesh-dev/ichor/internal/core/former"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// watch is one pass over the former members of a control plane.
type watch struct {
	client, live client.Reader
	recorder     events.EventRecorder
	clock        clock.PassiveClock

	cluster  *clusterv1.Cluster
	tcp      *controlplanev1.TalosControlPlane
	machines []clusterv1.Machine

	// nodes reaches the former members by the names of their Machines. kubernetesCAs are all that their API servers may have.
	nodes         *talos.Nodes
	kubernetesCAs []byte
}

// visit is the result for one member. serving is the report of a second cluster, or empty.
type visit struct {
	action  former.Action
	serving string
	err     error
}

func (r *Reconciler) newWatch(ctx context.Context, cluster *clusterv1.Cluster, tcp *controlplanev1.TalosControlPlane, members former.Members) (*watch, error) {
	secret, err := r.Secrets.Find(ctx, cluster)
	if secret == nil {
		return nil, cmp.Or(err, errors.New("the secrets bundle does not exist"))
	}

	w := &watch{client: r.Client, live: r.APIReader, recorder: r.Recorder, clock: r.Clock, cluster: cluster, tcp: tcp}
	bundle, bundleErr := r.Secrets.Read(secret)
	rotation, rotationErr := secrets.RotationOf(secret)
	w.machines, err = objects.Machines(ctx, r.Client, client.ObjectKeyFromObject(cluster))

	if err := cmp.Or(bundleErr, rotationErr, err); err != nil {
		return nil, err
	}

	// Pass the current Machines too, so that the pool does not dial an address that one of them has taken over.
	known := xslices.Map(w.machines, func(machine clusterv1.Machine) talos.Machine { return talos.MachineOf(&machine) })

	for _, m := range members {
		if !w.hasMachine(m) {
			known = append(known, talos.Machine{Name: m.Machine, Addresses: m.Addresses, NodeName: m.NodeName, SystemUUID: m.SystemUUID, ControlPlane: true})
		}
	}

	w.kubernetesCAs = slices.Concat(append(rotation.FormerKubernetesCAs, rotation.TrustedKubernetesCAs(bundle.Certs.K8s.Crt))...)
	w.nodes, err = r.Talos.Connect(ctx, talos.Readers{Objects: r.Client, Metadata: r.Metadata, Live: r.APIReader}, cluster, bundle, rotation, known)

	return w, err
}

func (w *watch) hasMachine(m former.Member) bool {
	return slices.ContainsFunc(w.machines, func(machine clusterv1.Machine) bool { return machine.Name == m.Machine })
}

func (w *watch) restoring() bool {
	return metav1.HasAnnotation(w.tcp.ObjectMeta, controlplanev1.EtcdRestoreAnnotation)
}

// visitAll probes all former members concurrently, so that an unreachable node delays no shutdown.
func (w *watch) visitAll(ctx context.Context, members former.Members) []visit {
	var probes sync.WaitGroup

	visits := make([]visit, len(members))
	byAPI := make([]string, len(members))

	for i, m := range members {
		probes.Go(func() { visits[i] = w.visit(ctx, m) })

		// Skip this during a restore, which waits for the old API servers itself, and whose snapshot has the old Nodes.
		if m.Abandoned(w.machines) && !w.restoring() {
			probes.Go(func() { byAPI[i] = w.checkAPIServers(ctx, m) })
		}
	}

	probes.Wait()

	for i := range visits {
		visits[i].serving = cmp.Or(visits[i].serving, byAPI[i])
	}

	return visits
}

// visit probes one former etcd member, decides what to do about it, and stops its node if that is the decision.
func (w *watch) visit(ctx context.Context, m former.Member) (result visit) {
	seen := former.Sighting{Now: w.clock.Now(), Machines: w.machines, Restoring: w.restoring()}

	if !w.hasMachine(m) {
		node := w.nodes.Observe(ctx, m.Machine)[m.Machine]
		seen.Etcd = node.Etcd
		seen.Wiped = errors.Is(node.Err, talos.ErrMaintenance)
	}

	// A member is forgotten after its lifetime, unless its TalosHost is retained or cannot be read.
	if seen.Now.Sub(m.Since) > former.Lifetime {
		host, err := w.hostOf(ctx, m)
		seen.Retained = err != nil || host.Status.Phase == infrastructurev1.HostRetained
	}

	// Before acting, read the Machines live: a stale cache could hide a new Machine that the node now belongs to.
	if m.Next(seen) != former.Watch {
		if seen.Machines, result.err = objects.Machines(ctx, w.live, client.ObjectKeyFromObject(w.cluster)); result.err != nil {
			return result
		}
	}

	if result.action = m.Next(seen); result.action != former.Stop {
		return result
	}

	if m.Restore && seen.Etcd.Leader != 0 && !w.restoring() {
		result.serving = secondCluster("%s runs the etcd from before the restore. Ichor shuts it down; keep it off, and repeat any write that reached it", m)
	}

	result.err = w.stop(ctx, m, result.serving != "")

	return result
}

// hostOf returns an empty TalosHost if the member has none.
func (w *watch) hostOf(ctx context.Context, m former.Member) (*infrastructurev1.TalosHost, error) {
	host := &infrastructurev1.TalosHost{}
	if m.Host == "" {
		return host, nil
	}

	return host, client.IgnoreNotFound(w.live.Get(ctx, client.ObjectKey{Namespace: w.cluster.Namespace, Name: m.Host}, host))
}

// stop erases a former member's node if that is allowed and safe now, and otherwise only shuts it down.
func (w *watch) stop(ctx context.Context, m former.Member, servesOldData bool) error {
	var (
		disks []string
		age   time.Duration
	)

	whyKept := "it keeps its data. To erase it, " + prose.ForCluster(m.Remedy(w.cluster.Name), w.cluster.Namespace, w.cluster.Name)

	switch {
	case !m.MayErase(w.tcp.Annotations), m.Container:
	case servesOldData, w.restoring():
		whyKept = "it is not erased while the cluster's own data cannot be checked. Switch it on again later, without any other former member"
	default:
		disks, whyKept, age = w.checkErasure(ctx, m)
	}

	err := w.nodes.StopFormerMember(ctx, m.Machine, whyKept == "", disks, w.clock.Now().Add(-age))

	// Name the Machine as the related object, because the recorder merges events that differ only in their text.
	related := &corev1.ObjectReference{APIVersion: clusterv1.GroupVersion.String(), Kind: "Machine", Namespace: w.cluster.Namespace, Name: m.Machine}

	switch {
	case errors.Is(err, talos.ErrTooSoon):
		return nil
	case err == nil && whyKept == "":
		w.recorder.Eventf(w.tcp, related, corev1.EventTypeNormal, "FormerMemberErased", "Reset", "Erasing %s, a former etcd member", m)
	case err == nil:
		w.recorder.Eventf(w.tcp, related, corev1.EventTypeWarning, "FormerMemberStopped", "Shutdown", "%s",
			prose.Shorten(fmt.Sprintf("Shut down %s, a former etcd member; %s", m, whyKept)))
	case whyKept == "" && talos.Rejected(err): // for example, a disk of wipeDisks is missing
		w.recorder.Eventf(w.tcp, related, corev1.EventTypeWarning, "FormerMemberStopped", "Shutdown", "%s",
			prose.Shorten(fmt.Sprintf("Shutting down %s, because its reset has failed: %s", m, talos.Message(err))))

		return w.nodes.StopFormerMember(ctx, m.Machine, false, nil, w.clock.Now())
	}

	return err
}

// checkErasure returns the extra disks to wipe on a former member's node, and the age of the storage state that allows
// the wipe. If the node must keep its data, it returns only whyKept.
func (w *watch) checkErasure(ctx context.Context, m former.Member) (disks []string, whyKept string, age time.Duration) {
	host, err := w.hostOf(ctx, m)
	if err != nil {
		return nil, "it is not erased, because its TalosHost cannot be read", 0
	}

	obstacle, age := resetguard.ObstacleOfNode(ctx, w.client, w.live, w.nodes, w.cluster, m.NodeName)
	if obstacle != "" {
		return nil, "it is not erased: " + obstacle, 0
	}

	return host.Spec.Release.WipeDisks, "", age
}

// checkAPIServers returns a message if an API server from before the restore still runs, or "". It needs no Talos API.
// The restore deleted the member's Node, so a Node of that name from before then shows that the old data is served.
func (w *watch) checkAPIServers(ctx context.Context, m former.Member) string {
	if m.NodeName != "" {
		if created, _ := workload.NodeCreated(ctx, w.client, client.ObjectKeyFromObject(w.cluster), m.NodeName); !created.IsZero() && created.Before(m.Since) {
			return secondCluster("the endpoint serves the data from before the restore, which has Node %s. Switch off every former control-plane node that Ichor "+
				"does not shut down, and repeat any write since. If none runs, delete that Node", m.NodeName)
		}
	}

	for _, address := range m.Addresses {
		server := net.JoinHostPort(address.Address, strconv.Itoa(constants.DefaultControlPlanePort))
		isEndpoint := address.Address == apiendpoint.InUse(w.cluster).Host

		if address.Type == clusterv1.MachineInternalIP && !isEndpoint && workload.Serves(ctx, "https://"+server, w.kubernetesCAs) == nil {
			return secondCluster("%s runs an API server from before the restore at %s. Switch it off unless Ichor shuts it down, and repeat any write that reached it", m, server)
		}
	}

	return ""
}

func secondCluster(format string, args ...any) string {
	return "A second cluster serves: " + fmt.Sprintf(format, args...)
}
