// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/retry"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/scale"
	"github.com/maesh-dev/ichor/test/framework/stage"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// bootPoll is the longest delay between the boot of a simulated worker and the update of its Node.
const bootPoll = 50 * time.Millisecond

// addLightWorkers adds workers that have a Talos API, a Machine and a Node, but no kubelet and no infrastructure
// machine, so that a thousand fit on one host. Cluster API must not reconcile their Machines.
func (o *operations) addLightWorkers(ctx context.Context, world *talossim.World, count int, annotations map[string]string) error {
	// A worker needs a control-plane node in its network to sign its certificate.
	nodes := o.Farm.World(o.key).Nodes()
	_, startErr := world.Start(ctx, talossim.NodeOptions{Name: "signer"}, nodes[slices.IndexFunc(nodes, (*talossim.Node).ControlPlane)].Config())

	workload, err := stage.Kubernetes(ctx, o.Client, o.key)
	if err := errors.Join(startErr, err); err != nil {
		return err
	}

	added := make([]*talossim.Node, count)

	err = scale.Each(ctx, count, schedule.MaxLightOperations, func(ctx context.Context, i int) (err error) {
		name := fmt.Sprint("light", i)
		config := bytes.Replace(o.workers[0].Config(), []byte("hostname: "+o.workers[0].Name()), []byte("hostname: "+name), 1)

		if added[i], err = world.Start(ctx, talossim.NodeOptions{Name: name}, config); err != nil {
			return err
		}

		node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name}, Status: readyStatus(added[i].BootID())}

		return errors.Join(workload.Create(ctx, node), o.createMachine(ctx, added[i], annotations))
	})
	if err != nil {
		return err
	}

	o.workers = append(o.workers, added...)
	progress("%d light workers exist", count)

	return o.awaitPlan(ctx, func(s schedule.Summary) bool { return s.UpToDate == len(o.workers)+1 })
}

// createMachine creates a Machine and its TalosConfig with the status of a worker that has joined.
func (o *operations) createMachine(ctx context.Context, node *talossim.Node, annotations map[string]string) error {
	for _, object := range builder.Machine(o.key.Name, node.Name()).Label("role", "worker").Objects() {
		var status string

		switch object.(type) {
		case *clusterv1.Machine:
			status = fmt.Sprintf(`{"status":{"nodeRef":{"name":%q},"addresses":[{"type":"InternalIP","address":%q}]}}`, node.Name(), node.Address())

			object.SetAnnotations(maps.Clone(annotations))
		case *bootstrapv1.TalosConfig:
			status = `{"status":{"configContract":"v1.14"}}`

			object.SetAnnotations(map[string]string{clusterv1.PausedAnnotation: ""})
		default:
			continue
		}

		if err := errors.Join(o.create(ctx, object), o.Client.Status().Patch(ctx, object, mergePatch(status))); err != nil {
			return err
		}
	}

	return nil
}

func readyStatus(bootID string) corev1.NodeStatus {
	return corev1.NodeStatus{
		NodeInfo:   corev1.NodeSystemInfo{BootID: bootID},
		Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue, LastHeartbeatTime: metav1.Now()}},
	}
}

// reportBoots replaces the simulated workers' kubelets: it writes each new boot ID to the Node, until ctx ends.
func reportBoots(ctx context.Context, workload client.Client, workers []*talossim.Node) error {
	reported := make([]string, len(workers))
	for i, worker := range workers {
		reported[i] = worker.BootID()
	}

	for scale.Pause(ctx, bootPoll) == nil {
		for i, worker := range workers {
			bootID := worker.BootID()
			if bootID == "" || bootID == reported[i] {
				continue
			}

			if err := reportBoot(ctx, workload, worker.Name(), bootID); err != nil {
				return err
			}

			reported[i] = bootID
		}
	}

	return nil
}

func reportBoot(ctx context.Context, workload client.Client, name, bootID string) error {
	return retry.RetryOnConflict(retry.DefaultRetry, func() error {
		node := &corev1.Node{}
		if err := workload.Get(ctx, client.ObjectKey{Name: name}, node); err != nil {
			return err
		}

		node.Status = readyStatus(bootID)

		return workload.Status().Update(ctx, node)
	})
}
