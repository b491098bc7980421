// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/scale"
	"github.com/maesh-dev/ichor/test/framework/stage"
	"github.com/maesh-dev/ichor/test/framework/tenant"
)

// containerMegabytes is the shipped memory limit of the bootstrap and control-plane managers.
const containerMegabytes = 512 << 20 / megabyte

// measureTenant measures the peak memory of both managers with inputs that would expand or be read whole without a limit.
func measureTenant(ctx context.Context, s sizes) ([]result, error) {
	bootstrap, err := inWorld(scale.Options{}, measureTenantInBootstrap)(ctx, s)
	if err != nil {
		return nil, err
	}

	controlPlane, err := withManager(ctx, stage.Options{}, func(o *operations) ([]result, error) { return o.measureTenant(ctx, s) })

	return append(bootstrap, controlPlane...), err
}

func expandingPatches(cluster string) []client.Object {
	return builder.Objects(tenant.RepeatedReference(cluster, bootstrapv1.MachineRoleWorker), tenant.Aliases(cluster, bootstrapv1.MachineRoleControlPlane))
}

func peakOf(name string, pid int) (result, error) {
	memory, err := scale.MemoryOf(pid)

	return limited(name+": peak memory", float64(memory.Peak)/megabyte, mega, containerMegabytes, ""), err
}

func measureTenantInBootstrap(ctx context.Context, world *scale.World, s sizes) ([]result, error) {
	const machines = 100

	fleet, err := world.NewFleet(ctx, "tenant")
	if err != nil {
		return nil, err
	}

	process, err := world.StartManager(ctx, "tenant")
	if err != nil {
		return nil, err
	}

	silent, stop := tenant.SilentFactory()
	defer stop()

	for _, object := range append(expandingPatches(fleet.Cluster.Name), silent...) {
		object.SetNamespace(fleet.Namespace)
		err = errors.Join(err, world.Admin.Create(ctx, object))
	}

	err = errors.Join(err, world.AddMachine(ctx, fleet.Namespace, fleet.Cluster.Name, "cp", true), world.AddMachines(ctx, fleet, machines), scale.Pause(ctx, 3*s.settling))
	peak, peakErr := peakOf(fmt.Sprintf("bootstrap manager, %d Machines with expanding patches", machines), process.PID())

	return []result{peak}, errors.Join(err, peakErr, process.Stop())
}

func (o *operations) measureTenant(ctx context.Context, s sizes) ([]result, error) {
	const daemonSets = 150

	if err := o.create(ctx, builder.Objects(builder.Cluster(o.key.Name).ControlPlane(builder.ControlPlane(o.key.Name, "cp", 1)), builder.Machine(o.key.Name, "w"))...); err != nil {
		return nil, err
	}

	if err := o.awaitPlan(ctx, func(s schedule.Summary) bool { return s.UpToDate == 2 }); err != nil {
		return nil, err
	}

	if err := o.holdAtLargeGate(ctx, daemonSets); err != nil {
		return nil, err
	}

	gate, gateErr := peakOf(fmt.Sprintf("control-plane manager, a gate over %d DaemonSets of 900 KB", daemonSets), o.ControlPlane.PID())
	err := errors.Join(o.create(ctx, expandingPatches(o.key.Name)...), scale.Pause(ctx, s.settling))
	patches, patchesErr := peakOf("control-plane manager, also with expanding patches", o.ControlPlane.PID())

	return []result{gate, patches}, errors.Join(gateErr, err, patchesErr)
}

func (o *operations) holdAtLargeGate(ctx context.Context, daemonSets int) error {
	workload, err := stage.Kubernetes(ctx, o.Client, o.key)
	if err != nil {
		return err
	}

	gate, err := tenant.CreateLargeDaemonSets(ctx, workload, daemonSets)
	if err != nil {
		return err
	}

	before := &controlplanev1.TalosControlPlane{}
	before.Namespace = o.key.Namespace
	before.Name = "cp"

	tcp := before.DeepCopy()
	tcp.Spec.NodeOperations.Gates = []controlplanev1.Gate{gate}
	worker := client.ObjectKey{Namespace: o.key.Namespace, Name: "w"}

	if err := errors.Join(o.Client.Patch(ctx, tcp, client.MergeFrom(before)), requestReboot(ctx, o.Client, worker)); err != nil {
		return err
	}

	return o.awaitPlan(ctx, func(s schedule.Summary) bool { return strings.Contains(s.Message, gate.Message) })
}

func requestReboot(ctx context.Context, c client.Client, machine client.ObjectKey) error {
	node := &controlplanev1.TalosNode{}
	node.Namespace = machine.Namespace
	node.Name = machine.Name

	return c.Patch(ctx, node, mergePatch(fmt.Sprintf(`{"spec":{"reboot":"%d"}}`, time.Now().UnixNano())))
}
