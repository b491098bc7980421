// SPDX-License-Identifier: Apache-2.0

package talosstorage

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/internal/core/targeting"
)

// cluster is a targeted Cluster with the Machines that the TalosStorage governs in it.
type cluster struct {
	name     string
	machines []machine

	// state is nil if no governed Machine has a Node.
	state *longhorn.State

	// schematicProblem names the extensions that the schematic of a governed Machine lacks.
	schematicProblem string

	// nodesErr is set if the Nodes could not be read.
	nodesErr error
}

type machine struct {
	*clusterv1.Machine

	converged bool

	// node is nil if the Machine has none.
	node *corev1.Node
}

func (r *Reconciler) observe(ctx context.Context, object *bootstrapv1.TalosStorage) ([]cluster, error) {
	clusters := &clusterv1.ClusterList{}
	machines := &clusterv1.MachineList{}
	storages := &bootstrapv1.TalosStorageList{}

	for _, list := range []client.ObjectList{clusters, machines, storages} {
		if err := r.Client.List(ctx, list, client.InNamespace(object.Namespace), client.UnsafeDisableDeepCopy); err != nil {
			return nil, fmt.Errorf("list %T: %w", list, err)
		}
	}

	var observed []cluster

	for i := range clusters.Items {
		target := &clusters.Items[i]

		targeted, err := targeting.Cluster(object.Spec.ClusterTargeting, object.Namespace, target)
		if err != nil {
			return nil, fmt.Errorf("TalosStorage %s: %w", object.Name, err)
		}

		if !targeted {
			continue
		}

		c := cluster{name: target.Name}

		for j := range machines.Items {
			m := &machines.Items[j]
			if m.Spec.ClusterName != target.Name {
				continue
			}

			governing, err := storage.Select(target, storages.Items, m.Labels)
			if err != nil {
				return nil, err
			}

			if governing != nil && governing.Name == object.Name {
				c.machines = append(c.machines, machine{Machine: m, converged: r.converged(ctx, target, m, object)})
			}
		}

		slices.SortFunc(c.machines, func(a, b machine) int { return cmp.Compare(a.Name, b.Name) })
		r.observeSchematics(ctx, &c, target)
		r.observeWorkload(ctx, &c, object)
		observed = append(observed, c)
	}

	slices.SortFunc(observed, func(a, b cluster) int { return cmp.Compare(a.name, b.name) })

	return observed, nil
}

// observeSchematics records in c whether a Machine's schematic lacks an extension that Longhorn needs. That works
// before any node boots. It ignores errors, which the TalosClusterConfig reports itself.
func (r *Reconciler) observeSchematics(ctx context.Context, c *cluster, target *clusterv1.Cluster) {
	config, _ := talos.ClusterConfig(ctx, r.Client, target)

	for _, m := range c.machines {
		settings, _ := machineconfig.TalosFor(config, m.Labels)

		if problem := storage.SchematicProblem(settings.Schematic); problem != "" {
			c.schematicProblem = problem + " in TalosClusterConfig " + config.Name

			return
		}
	}
}

// converged reports whether the node is known to run a config that contains this generation of the TalosStorage.
func (r *Reconciler) converged(ctx context.Context, target *clusterv1.Cluster, m *clusterv1.Machine, object *bootstrapv1.TalosStorage) bool {
	var (
		config bootstrapv1.TalosConfig
		err    error
	)

	switch running, recorded := m.Annotations[bootstrapv1.RunningInputsAnnotation]; {
	case recorded:
		err = json.Unmarshal([]byte(running), &config.Status.Inputs)
	case target.Spec.ControlPlaneRef.APIGroup == controlplanev1.GroupVersion.Group && storage.NeedsDisk(&object.Spec):
		return false // node operations have yet to read the node's volumes
	default:
		err = r.Client.Get(ctx, client.ObjectKey{Namespace: m.Namespace, Name: m.Spec.Bootstrap.ConfigRef.Name}, &config)
	}

	return err == nil && m.Status.NodeRef.IsDefined() && slices.ContainsFunc(config.Status.Inputs, func(input bootstrapv1.RenderedInput) bool {
		return input.Kind == "TalosStorage" && cmp.Or(input.Name, m.Spec.Bootstrap.ConfigRef.Name) == object.Name &&
			sameGeneration(ptr.Deref(input.Generation, 0), object.Generation)
	})
}

// sameGeneration reports whether a node runs the current generation of a TalosStorage. A move resets that to 1, so any
// higher one matches then. Otherwise a node that is known only by its bootstrap data would never match again.
func sameGeneration(running, current int64) bool {
	return running == current || (current == 1 && running > 1)
}

func (r *Reconciler) observeWorkload(ctx context.Context, c *cluster, object *bootstrapv1.TalosStorage) {
	if !slices.ContainsFunc(c.machines, func(m machine) bool { return m.Status.NodeRef.IsDefined() }) {
		return
	}

	reader := workload.Storage{Management: r.Client, Clients: r.Clusters, Cluster: client.ObjectKey{Namespace: object.Namespace, Name: c.name}}

	nodes, err := reader.Nodes(ctx)
	if err != nil {
		c.state = longhorn.Unreadable(err)
		c.nodesErr = err

		return
	}

	byName := make(map[string]*corev1.Node, len(nodes))
	for i := range nodes {
		byName[nodes[i].Name] = &nodes[i]
	}

	for i := range c.machines {
		c.machines[i].node = byName[c.machines[i].Status.NodeRef.Name]
	}

	c.state = reader.Cached(ctx, storage.PolicyOf(object).Namespace)
}
