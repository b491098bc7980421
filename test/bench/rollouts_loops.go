// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"context"
	"errors"
	"time"

	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	talosclient "github.com/siderolabs/talos/pkg/machinery/client"
	machinerysecrets "github.com/siderolabs/talos/pkg/machinery/config/generate/secrets"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/test/framework/scale"
	"github.com/maesh-dev/ichor/test/framework/stage"
)

// eachWorker times a call for each worker, with the manager's concurrency, between two patches of the worker's Machine.
func (o *operations) eachWorker(ctx context.Context, call func(ctx context.Context, i int) error) (time.Duration, error) {
	start := time.Now()
	err := scale.Each(ctx, len(o.workers), schedule.MaxLightOperations, func(ctx context.Context, i int) error {
		machine := &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Namespace: o.key.Namespace, Name: o.workers[i].Name()}}

		beginErr := o.Client.Patch(ctx, machine, mergePatch(`{"metadata":{"annotations":{"bare":"running"}}}`))
		callErr := call(ctx, i)
		endErr := o.Client.Patch(ctx, machine, mergePatch(`{"metadata":{"annotations":{"bare":null}}}`))

		return errors.Join(beginErr, callErr, endErr)
	})

	return time.Since(start), err
}

// bareRollout is the baseline for a patch rollout. It connects to each node, and applies its config.
func (o *operations) bareRollout(ctx context.Context) (time.Duration, error) {
	clients := make([]*talosclient.Client, len(o.workers))

	for i, node := range o.workers {
		var err error
		if clients[i], err = stage.Talos(ctx, o.Client, o.key, node.Address()); err != nil {
			return 0, err
		}
	}

	return o.eachWorker(ctx, func(ctx context.Context, i int) error {
		_, err := clients[i].ApplyConfiguration(ctx, &machineapi.ApplyConfigurationRequest{
			Data: o.workers[i].Config(), Mode: machineapi.ApplyConfigurationRequest_NO_REBOOT,
		})

		return errors.Join(err, clients[i].Close())
	})
}

// requiredRollout makes the Talos calls that a change in try mode requires, with the manager's client. It reads the
// node and tries a config, and then reads it on a new connection and confirms the config.
func (o *operations) requiredRollout(ctx context.Context) (time.Duration, error) {
	pool := talos.NewPool(talos.Options{})
	defer pool.Close()

	all, err := o.connectToWorkers(ctx, pool)
	if err != nil {
		return 0, err
	}

	// afterPoll makes a call on the connection of a poll.
	afterPoll := func(ctx context.Context, name string, call func(nodes *talos.Nodes, bootID string) error) error {
		nodes, stop := all.Sharing()
		defer stop()

		polled, err := nodes.Probe(ctx, name)
		if err != nil {
			return err
		}

		return call(nodes, polled.BootID)
	}

	return o.eachWorker(ctx, func(ctx context.Context, i int) error {
		name := o.workers[i].Name()
		config := bytes.Replace(o.workers[i].Config(), []byte(sysctlValue), []byte(sysctlValue+"0"), 1)

		err := afterPoll(ctx, name, func(nodes *talos.Nodes, bootID string) error {
			return nodes.Try(ctx, name, config, nil, time.Minute, talos.Once{BootID: bootID, Claim: func(context.Context) error { return nil }})
		})
		if err != nil {
			return err
		}

		return afterPoll(ctx, name, func(nodes *talos.Nodes, _ string) error { return nodes.Confirm(ctx, name, config) })
	})
}

func (o *operations) connectToWorkers(ctx context.Context, pool *talos.Pool) (*talos.Nodes, error) {
	secret := &corev1.Secret{}
	if err := o.Client.Get(ctx, client.ObjectKey{Namespace: o.key.Namespace, Name: secrets.BundleName(o.key.Name)}, secret); err != nil {
		return nil, err
	}

	bundle, _, err := secrets.FromSecret(secret, machinerysecrets.NewClock())
	if err != nil {
		return nil, err
	}

	machines := make([]talos.Machine, len(o.workers))
	for i, node := range o.workers {
		addresses := clusterv1.MachineAddresses{{Type: clusterv1.MachineInternalIP, Address: node.Address()}}
		machines[i] = talos.Machine{Name: node.Name(), NodeName: node.Name(), Addresses: addresses}
	}

	return pool.ConnectDirectly(o.key, bundle, machines)
}
