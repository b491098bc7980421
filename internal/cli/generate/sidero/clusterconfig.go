// SPDX-License-Identifier: Apache-2.0

package sidero

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"

	"github.com/siderolabs/gen/xslices"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/load/inventory"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// group is the machines of one owner, with the old object that configures them.
type group struct {
	cluster, owner, config *object

	contract version.Contract
	image    bootstrapv1.TalosSpec

	// fits is true if a TalosClusterConfig can specify the image.
	fits bool
}

// planImages plans a TalosClusterConfig for each Cluster whose installer images one can specify, unless the Cluster has
// one or shares an old config with another Cluster. The installer images of the others stay in their patches.
func (c *conversion) planImages() {
	var all []group

	for _, owner := range c.objects {
		if config := c.nearest(owner, func(o *object) bool { return owner.uses(o) && o.isSideroKind() && o.config() != nil }); config.isSideroKind() {
			all = append(all, c.newGroup(owner, config))
		}
	}

	// Kustomize may list the objects in another order than their files, and the pools must not depend on it.
	slices.SortStableFunc(all, func(a, b group) int { return cmp.Compare(a.owner.name(), b.owner.name()) })

	isObstacle := func(g group) bool {
		return !g.fits || slices.ContainsFunc(all, func(other group) bool { return other.config == g.config && other.cluster != g.cluster })
	}

	for _, controlPlane := range xslices.Filter(all, func(g group) bool { return g.owner == g.cluster }) {
		cluster := controlPlane.cluster
		groups := append([]group{controlPlane}, xslices.Filter(all, func(g group) bool { return g.cluster == cluster && g.owner != cluster })...)

		talos, ok := talosSpecOf(groups)
		if !ok || slices.ContainsFunc(groups, isObstacle) || c.hasClusterConfig(cluster) {
			continue
		}

		controlPlane.config.clusterConfig = newClusterConfig(cluster.name(), cluster.namespace(), talos)

		for _, g := range groups {
			g.image.Version = cmp.Or(g.image.Version, talos.Version)
			g.config.talos = &g.image
		}

		c.note("a TalosClusterConfig now has the version and schematic of the installer, and Ichor upgrades nodes that run another: " +
			"if the machines boot a disk image, check that the two agree, or set spec.talos.bootVersion")
	}
}

// newGroup finds the image and contract of an owner's machines. It ignores errors, which convertObject reports.
func (c *conversion) newGroup(owner, config *object) group {
	g := group{cluster: c.clusterOf(owner), owner: owner, config: config}

	contracts, _, err := c.contractsFor(config)
	if err != nil || checkConfig(config.config()) != nil {
		return g
	}

	for _, contract := range contracts {
		if t, err := c.generate(config, contract); err == nil {
			g.image, err = t.imageOf(config)
			g.contract = contract
			g.fits = err == nil

			break
		}
	}

	return g
}

func (c *conversion) hasClusterConfig(cluster *object) bool {
	return c.nearest(cluster, func(o *object) bool {
		return o.kind() == machineconfig.KindTalosClusterConfig && cmp.Or(o.field("/spec/clusterName"), cluster.name()) == cluster.name()
	}).name() != ""
}

// talosSpecOf returns the spec.talos for the groups' images. If they differ, each gets a pool, so that none inherits
// another's schematic. ok is false without an image, or if a group cannot read its contract or cannot be selected.
func talosSpecOf(groups []group) (talos bootstrapv1.TalosSpec, ok bool) {
	withImage := xslices.Filter(groups, func(g group) bool { return g.image.Version != "" })
	if len(withImage) == 0 {
		return talos, false
	}

	first := withImage[0].image
	cannotReadConfig := func(g group) bool {
		release, _ := version.ParseTalos(cmp.Or(g.image.Version, first.Version)) // CheckContract rejects an invalid version.

		return version.CheckContract(g.contract, release) != nil
	}

	ok = !slices.ContainsFunc(groups, cannotReadConfig)
	if !slices.ContainsFunc(groups, func(g group) bool { return !reflect.DeepEqual(g.image, first) }) {
		return first, ok
	}

	talos.Version = first.Version

	for i, g := range withImage {
		pool := bootstrapv1.TalosPool{
			Name: fmt.Sprint("pool-", i+1), MachineSelector: g.selector(), Installer: g.image.Installer, SchematicID: g.image.SchematicID, Schematic: g.image.Schematic,
		}

		if g.image.Version != talos.Version {
			// The default contract follows the version of the cluster, which this pool may be unable to read.
			pool.Version = g.image.Version
			talos.ConfigContract = oldestContract(groups).String()
		}

		talos.Pools = append(talos.Pools, pool)
		ok = ok && pool.MachineSelector != nil
	}

	return talos, ok
}

func oldestContract(groups []group) version.Contract {
	oldest := version.Newest()

	for _, g := range groups {
		if g.contract.Less(oldest) {
			oldest = g.contract
		}
	}

	return oldest
}

// selector returns a label selector for the group's machines, or nil if no label identifies them.
func (g group) selector() *metav1.LabelSelector {
	switch g.owner.kind() {
	case clusterv1.ClusterKind:
		return &metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{{Key: clusterv1.MachineControlPlaneLabel, Operator: metav1.LabelSelectorOpExists}}}
	case inventory.KindMachineDeployment:
		return &metav1.LabelSelector{MatchLabels: map[string]string{clusterv1.MachineDeploymentNameLabel: g.owner.name()}}
	default:
		return nil
	}
}

func newClusterConfig(cluster, namespace string, talos bootstrapv1.TalosSpec) *bootstrapv1.TalosClusterConfig {
	config := &bootstrapv1.TalosClusterConfig{ObjectMeta: metav1.ObjectMeta{Name: cluster, Namespace: namespace}}
	config.SetGroupVersionKind(bootstrapv1.GroupVersion.WithKind(machineconfig.KindTalosClusterConfig))
	config.Spec.ClusterName = cluster
	config.Spec.Talos = talos

	return config
}
