// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strconv"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/harness"
	"github.com/maesh-dev/ichor/test/framework/plantest"
	"github.com/maesh-dev/ichor/test/framework/scale"
	"github.com/maesh-dev/ichor/test/framework/stage"
	"github.com/maesh-dev/ichor/test/sim/longhornsim"
	"github.com/maesh-dev/ichor/test/tools"
)

const (
	uiNamespace     = "fleet"
	uiControlPlanes = 3
)

// uiFleet is a cluster at the start of an upgrade, as stored objects without managers or nodes. One API server is both
// its management cluster and its workload cluster.
type uiFleet struct {
	*scale.World

	nodes, volumes int
	client         client.Client
}

func (f *uiFleet) start(ctx context.Context) (err error) {
	progress("creating %d nodes and %d volumes", f.nodes, f.volumes)

	if f.World, err = scale.Start(ctx, scale.Options{}); err != nil {
		return err
	}

	root, err := tools.RepositoryRoot()
	if err != nil {
		return err
	}

	crds, err := harness.ReadCRDs(filepath.Join(root, "config/infrastructure/crd/bases"))
	controlPlaneCRDs, readErr := harness.ReadCRDs(filepath.Join(root, "config/controlplane/crd/bases"))

	if err := errors.Join(err, readErr, f.InstallCRDs(ctx, append(crds, controlPlaneCRDs...)...)); err != nil {
		return err
	}

	if f.client, err = client.New(f.Config(), client.Options{Scheme: stage.NewScheme()}); err != nil {
		return err
	}

	fleet, err := f.NewFleet(ctx, uiNamespace)
	if err != nil {
		return err
	}

	if err := scale.Each(ctx, f.nodes, scale.Workers, f.addNode); err != nil {
		return err
	}

	before := fleet.Cluster.DeepCopy()
	if err := errors.Join(f.client.Create(ctx, newControlPlane(fleet.Cluster)), f.client.Patch(ctx, fleet.Cluster, client.MergeFrom(before))); err != nil {
		return err
	}

	return errors.Join(plantest.Store(ctx, f.client, fleet.Cluster, f.plan()), f.addLonghorn(ctx))
}

// addNode creates a Machine with the conditions of a running one, its TalosConfig, its TalosHost and an event.
func (f *uiFleet) addNode(ctx context.Context, i int) error {
	name := scale.MachineName(i)
	machine := &clusterv1.Machine{}
	host := builder.Host(name, fmt.Sprintf("198.18.%d.%d", i/250, i%250+1))
	host.Namespace = uiNamespace

	if err := errors.Join(f.AddMachine(ctx, uiNamespace, "c", name, i < uiControlPlanes), f.client.Create(ctx, host),
		f.client.Get(ctx, client.ObjectKeyFromObject(host), machine)); err != nil {
		return err
	}

	host.Status.Phase = infrastructurev1.HostProvisioned
	machine.Status.NodeRef.Name = name

	for condition := range strings.FieldsSeq("Available Ready UpToDate BootstrapConfigReady InfrastructureReady NodeReady NodeHealthy TalosHealthy") {
		machine.Status.Conditions = append(machine.Status.Conditions, metav1.Condition{
			Type: condition, Status: metav1.ConditionTrue, Reason: condition, LastTransitionTime: metav1.Now(),
		})
	}

	return errors.Join(f.client.Status().Update(ctx, host), f.client.Status().Update(ctx, machine), f.client.Create(ctx, &corev1.Event{
		ObjectMeta: metav1.ObjectMeta{Namespace: uiNamespace, Name: name}, Type: corev1.EventTypeNormal, Reason: "SuccessfulSetNodeRef", Message: name,
		InvolvedObject: corev1.ObjectReference{APIVersion: clusterv1.GroupVersion.String(), Kind: "Machine", Namespace: uiNamespace, Name: name},
	}))
}

func (f *uiFleet) plan() schedule.Plan {
	plan := schedule.Plan{Summary: schedule.Summary{Reason: controlplanev1.OperationQueuedReason, Total: f.nodes, TalosVersion: "v1.14.0"}}

	for i := range f.nodes {
		plan.Nodes = append(plan.Nodes, schedule.Row{
			Machine: scale.MachineName(i), Node: scale.MachineName(i), ControlPlane: i < uiControlPlanes,
			Current: nodeops.System{Version: "v1.14.0"}, Target: nodeops.System{Version: "v1.14.1"}, Description: "upgrade Talos from v1.14.0 to v1.14.1",
			Blocker: nodeops.Blocker{Reason: controlplanev1.OperationQueuedReason, Message: "waiting for the nodes before it"},
		})
	}

	return plan
}

// addLonghorn makes the API server the Cluster's workload cluster, and creates the nodes and volumes in it.
func (f *uiFleet) addLonghorn(ctx context.Context) error {
	kubeconfig, err := os.ReadFile(f.KubeconfigPath())
	if err := errors.Join(err,
		f.client.Create(ctx, &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: uiNamespace, Name: "c-kubeconfig"}, Data: map[string][]byte{"value": kubeconfig}}),
		f.client.Create(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: longhornsim.DefaultNamespace}}),
	); err != nil {
		return err
	}

	if err := f.storeVolumes(ctx); err != nil {
		return err
	}

	if err := installCRDs(f.Config()); err != nil {
		return err
	}

	return scale.Each(ctx, f.nodes, scale.Workers, func(ctx context.Context, i int) error { return f.addLonghornNode(ctx, scale.MachineName(i)) })
}

// storeVolumes spreads attached volumes with three replicas evenly over the nodes. It writes to etcd, because the API
// server would need minutes to create them.
func (f *uiFleet) storeVolumes(ctx context.Context) error {
	templates, err := dumpFormat{marshal: json.Marshal}.templates()
	if err != nil {
		return err
	}

	endpoint, tlsConfig := f.EtcdEndpoint()

	etcd, err := clientv3.New(clientv3.Config{Endpoints: []string{endpoint}, TLS: tlsConfig, Context: ctx})
	if err != nil {
		return err
	}

	err = scale.Each(ctx, f.volumes, volumeWriters, func(ctx context.Context, i int) error {
		put := func(resource, suffix, template string, index int) clientv3.Op {
			node := scale.MachineName((i*storageReplicas + index) % f.nodes)
			values := map[string]string{"VOLUME": volumeName(i), "INDEX": strconv.Itoa(index), "NODE": node, "DISK": diskOf(node)}

			return clientv3.OpPut(path.Join("/registry/longhorn.io", resource, longhornsim.DefaultNamespace, volumeName(i)+suffix),
				os.Expand(template, func(name string) string { return values[name] }))
		}

		puts := []clientv3.Op{put("volumes", "", templates[0], 0), put("engines", "-e-0", templates[1], 0)}
		for index := range storageReplicas {
			puts = append(puts, put("replicas", "-r-"+strconv.Itoa(index), templates[2], index))
		}

		_, err := etcd.Txn(ctx).Then(puts...).Commit()

		return err
	})

	return errors.Join(err, etcd.Close())
}

func diskOf(node string) string { return "disk-" + node }

// addLonghornNode creates a Node with its Longhorn node and instance manager.
func (f *uiFleet) addLonghornNode(ctx context.Context, name string) error {
	state, err := longhornsim.Offline([]string{name})
	if err != nil {
		return err
	}

	disks := state.Nodes[name].Status.DiskStatus
	for key, disk := range disks {
		disk.DiskUUID = diskOf(name)
		disks[key] = disk
	}

	state.Settings = nil // The defaults apply.

	var list unstructured.UnstructuredList

	data, err := longhornsim.Dump(state)
	if err := errors.Join(err, list.UnmarshalJSON(data)); err != nil {
		return err
	}

	for _, object := range list.Items {
		status := object.Object["status"]
		object.SetResourceVersion("")
		object.SetOwnerReferences(nil)
		object.SetFinalizers(nil)

		if err := f.client.Create(ctx, &object); err != nil {
			return err
		}

		object.Object["status"] = status

		if err := f.client.Status().Update(ctx, &object); err != nil {
			return err
		}
	}

	return nil
}
