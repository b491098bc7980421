// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/siderolabs/gen/xslices"
	"github.com/siderolabs/talos/pkg/machinery/config/configloader"
	machinerysecrets "github.com/siderolabs/talos/pkg/machinery/config/generate/secrets"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/cli/generate/adopt"
	"github.com/maesh-dev/ichor/internal/cli/generate/sidero"
	"github.com/maesh-dev/ichor/internal/cli/load/admission"
	"github.com/maesh-dev/ichor/internal/core/hosts"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// Options are the user's choices for verifying that no config changes.
type Options struct {
	Accepted []string
	Allow    []rules.ID
	Schemas  *admission.Rules
}

// Prepare returns the plan for a Cluster. It changes nothing.
func Prepare(ctx context.Context, c client.Client, cluster *clusterv1.Cluster, options Options) (*Plan, error) {
	s, err := readSource(ctx, c, cluster)
	if err != nil {
		return nil, err
	}

	nodes, err := s.readNodes(ctx)
	if err != nil {
		return nil, err
	}

	model, err := adopt.Analyze(nodes, adopt.Options{
		Name: cluster.Name, Namespace: cluster.Namespace, NodeLabel: bootstrapv1.MachineNameLabel, FromTemplates: true, Allow: options.Allow,
	})
	if err != nil {
		return nil, &UnfitError{err}
	}

	plan, err := newPlan(s, model, options)
	if err != nil {
		return nil, &UnfitError{err}
	}

	return plan, checkNamesAreFree(ctx, c, plan)
}

// readNodes reads the configs that the nodes run. They hold the result of every kind of patch of the old provider.
func (s *source) readNodes(ctx context.Context) ([]adopt.Node, error) {
	bundle, err := s.bundle()
	if err != nil {
		return nil, err
	}

	pool := talos.NewPool(talos.Options{})
	defer pool.Close()

	machines := xslices.Map(s.machines, func(machine clusterv1.Machine) talos.Machine { return talos.MachineOf(&machine) })

	connection, err := pool.ConnectDirectly(client.ObjectKeyFromObject(s.cluster), bundle, machines)
	if err != nil {
		return nil, err
	}

	var (
		nodes []adopt.Node
		errs  []error
	)

	observed := connection.Observe(ctx)

	for i := range s.machines {
		machine := &s.machines[i]

		probed, err := connection.Probe(ctx, machine.Name)
		if err != nil {
			errs = append(errs, fmt.Errorf("read the node of Machine %s: %w", machine.Name, err))
		} else if probed.Persistent != nil && !slices.Equal(probed.Persistent, probed.Active) {
			errs = append(errs, unfit("Machine %s has a config that is staged or being tried: reboot it, or wait until the try has ended", machine.Name))
		}

		nodes = append(nodes, adopt.Node{
			Source: "Machine " + machine.Name, Name: machine.Name, Config: probed.Active, Address: s.endpointIfSoleNode(machine),
			Pool: machine.Labels[clusterv1.MachineDeploymentNameLabel], NamedByTemplate: s.hostnameSource(machine.Name) != "",
			Member: observed[machine.Name].Etcd.Self, Members: observed[machine.Name].Etcd.Members,
			Reported: hosts.Node{Version: probed.Version, Platform: probed.Platform, SchematicID: probed.Schematic, SecureBoot: probed.SecureBoot},
		})
	}

	return nodes, errors.Join(errs...)
}

// endpointIfSoleNode returns the Cluster's endpoint host if it is an address of machine, the only control-plane
// Machine, or else "". Ichor dials a node at the endpoint's address only if that is set as the node's address.
func (s *source) endpointIfSoleNode(machine *clusterv1.Machine) string {
	host := s.cluster.Spec.ControlPlaneEndpoint.Host
	isEndpoint := slices.ContainsFunc(machine.Status.Addresses, func(a clusterv1.MachineAddress) bool { return a.Address == host })

	if isEndpoint && util.IsControlPlaneMachine(machine) && len(s.controlPlaneMachines()) == 1 {
		return host
	}

	return ""
}

// bundle returns the cluster's secrets bundle from its Secret, or else from the bootstrap data of a control-plane
// Machine, because the old provider creates no such Secret for generateType none.
func (s *source) bundle() (*secrets.Bundle, error) {
	clock := machinerysecrets.NewClock()

	if secret := s.bundleSecret(); secret != nil {
		bundle, _, err := secrets.FromSecret(secret, clock)

		return bundle, err
	}

	machine := s.controlPlaneMachines()[0]

	if data := s.secrets[ptr.Deref(machine.Spec.Bootstrap.DataSecretName, "")]; data != nil {
		if provider, err := configloader.NewFromBytes(data.Data["value"]); err == nil && provider.RawV1Alpha1() != nil {
			if bundle, err := machinerysecrets.NewBundleFromConfig(clock, provider); err == nil {
				return bundle, nil
			}
		}
	}

	return nil, unfit("neither Secret %s nor the bootstrap data of Machine %s has the cluster's secrets: create that Secret with the label %s, "+
		"and the output of talosctl gen secrets --from-controlplane-config in the key bundle", secrets.BundleName(s.cluster.Name), machine.Name, clusterv1.ClusterNameLabel)
}

// hostnameSource translates spec.hostname of a Machine's old TalosConfig.
func (s *source) hostnameSource(machine string) bootstrapv1.HostnameSource {
	source, _, _ := unstructured.NestedString(s.configs[machine].Object, "spec", "hostname", "source")

	return sidero.HostnameSource(source)
}

// checkNamesAreFree fails if an object that the plan creates already exists, because a rollback would delete it.
func checkNamesAreFree(ctx context.Context, c client.Client, plan *Plan) error {
	var errs []error

	for _, step := range plan.Steps {
		if step.Create == nil {
			continue
		}

		object := step.Object.in(plan.Namespace)

		switch err := c.Get(ctx, client.ObjectKeyFromObject(object), object); {
		case err == nil:
			errs = append(errs, unfit("%s already exists: delete or rename it", step.Object))
		case !apierrors.IsNotFound(err):
			return fmt.Errorf("read %s, for which Ichor must be installed: %w", step.Object, err)
		}
	}

	return errors.Join(errs...)
}
