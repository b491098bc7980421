// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"maps"
	"time"

	machinerysecrets "github.com/siderolabs/talos/pkg/machinery/config/generate/secrets"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/launch"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/version"
	"github.com/maesh-dev/ichor/test/framework/scale"
)

// bareLoop is the baseline that the bootstrap manager is compared with. It performs the same renders and writes with no
// cache, watch, queue, events or decisions. It copies the status and annotations from a machine that the manager has
// reconciled.
type bareLoop struct {
	admin, writer client.Client
	status        bootstrapv1.TalosConfigStatus
	annotations   map[string]string
}

// newBareLoop creates the baseline, taking its sample objects from a namespace that a manager has already reconciled.
func newBareLoop(ctx context.Context, world *scale.World, namespace string) (*bareLoop, error) {
	config, err := world.UserConfig(scale.BareUser, "system:masters")
	if err != nil {
		return nil, err
	}

	loop := &bareLoop{admin: world.Admin}
	if loop.writer, err = client.New(config, client.Options{Scheme: launch.NewScheme(bootstrapv1.AddToScheme)}); err != nil {
		return nil, err
	}

	key := client.ObjectKey{Namespace: namespace, Name: scale.MachineName(0)}

	example := &bootstrapv1.TalosConfig{}
	if err = world.Admin.Get(ctx, key, example); err != nil {
		return nil, err
	}

	secret := &corev1.Secret{}
	if err = world.Admin.Get(ctx, key, secret); err != nil {
		return nil, err
	}

	loop.status = example.Status
	loop.annotations = secret.Annotations

	return loop, nil
}

// run renders and writes the bootstrap data of all machines, with the manager's concurrency.
func (l *bareLoop) run(ctx context.Context, namespace string) (time.Duration, error) {
	input, err := l.input(ctx, namespace)
	if err != nil {
		return 0, err
	}

	configs := &bootstrapv1.TalosConfigList{}
	machines := &clusterv1.MachineList{}
	if err = l.admin.List(ctx, configs, client.InNamespace(namespace)); err != nil {
		return 0, err
	}

	if err = l.admin.List(ctx, machines, client.InNamespace(namespace)); err != nil {
		return 0, err
	}

	byName := map[string]*clusterv1.Machine{}
	for i := range machines.Items {
		byName[machines.Items[i].Name] = &machines.Items[i]
	}

	start := time.Now()
	err = scale.Each(ctx, len(configs.Items), scale.Workers, func(ctx context.Context, i int) error {
		config := &configs.Items[i]

		return l.machine(ctx, input, config, byName[config.Name])
	})

	return time.Since(start), err
}

// input returns the render input shared by all Machines of the benchmark cluster.
func (l *bareLoop) input(ctx context.Context, namespace string) (machineconfig.Input, error) {
	in := machineconfig.Input{Cluster: &clusterv1.Cluster{}, ClusterConfig: &bootstrapv1.TalosClusterConfig{}}

	key := client.ObjectKey{Namespace: namespace, Name: "c"}
	if err := l.admin.Get(ctx, key, in.Cluster); err != nil {
		return in, err
	}

	if err := l.admin.Get(ctx, key, in.ClusterConfig); err != nil {
		return in, err
	}

	secret := &corev1.Secret{}
	if err := l.admin.Get(ctx, client.ObjectKey{Namespace: namespace, Name: secrets.BundleName("c")}, secret); err != nil {
		return in, err
	}

	var err error
	if in.Bundle, in.Contract, err = secrets.FromSecret(secret, machinerysecrets.NewClock()); err != nil {
		return in, err
	}

	patches := &bootstrapv1.TalosConfigPatchList{}
	if err = l.admin.List(ctx, patches, client.InNamespace(namespace)); err != nil {
		return in, err
	}

	for i := range patches.Items {
		in.Patches = append(in.Patches, machineconfig.ParsePatch(&patches.Items[i]))
	}

	if in.Contract == (version.Contract{}) {
		return in, fmt.Errorf("namespace %s: no contract is pinned", namespace)
	}

	in.Credentials, err = machineconfig.ResolveCredentials(nil, nil)

	return in, err
}

// machine renders one config and performs the two necessary writes: the Secret and the status.
func (l *bareLoop) machine(ctx context.Context, in machineconfig.Input, config *bootstrapv1.TalosConfig, machine *clusterv1.Machine) error {
	in.Machine = machineconfig.NewMachine(machine)
	in.TalosConfig = config

	rendered, err := machineconfig.Render(in)
	if err != nil {
		return err
	}

	annotations := maps.Clone(l.annotations)
	annotations[bootstrapv1.RenderedHashAnnotation] = rendered.Hash

	secret := &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: config.Namespace, Name: config.Name, Annotations: annotations,
			Labels: map[string]string{clusterv1.ClusterNameLabel: in.Cluster.Name},
			OwnerReferences: []metav1.OwnerReference{{
				APIVersion: bootstrapv1.GroupVersion.String(), Kind: machineconfig.KindTalosConfig, Name: config.Name, UID: config.UID, Controller: new(true),
			}},
		},
		Type: clusterv1.ClusterSecretType,
		Data: map[string][]byte{"value": rendered.Bytes},
	}
	if err = l.writer.Create(ctx, secret); err != nil {
		return err
	}

	l.status.DeepCopyInto(&config.Status)
	config.Status.RenderedHash = rendered.Hash
	config.Status.DataSecretName = config.Name

	return l.writer.Status().Update(ctx, config)
}
