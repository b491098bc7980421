// SPDX-License-Identifier: Apache-2.0

package inputs

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	machineconfigv1alpha1 "github.com/maesh-dev/ichor/api/machineconfig/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/values"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// Group is a set of machines, such as those of a MachineSet, whose configs differ at most in a hostname that no patch
// touches. Rendering one validates all of them.
type Group struct {
	// Observed holds the cached inputs of the first machine by name.
	Observed

	// Owners lists all machines in the group.
	Owners []metav1.Object

	key string
}

// Groups groups the namespace's machines that have a TalosConfig and a Cluster, sorted by first machine name. It also
// returns the namespace's TalosConfigPatches from the same cache read.
func (r *Reader) Groups(ctx context.Context, namespace string) ([]Group, []*machineconfig.Patch, error) {
	settings, err := r.Settings(ctx, namespace)
	if err != nil {
		return nil, nil, err
	}

	subjects, err := r.subjects(ctx, namespace)
	if err != nil {
		return nil, nil, err
	}

	hostnamePatched := slices.ContainsFunc(settings.Patches, parsedTouchesHostname)
	usesName := slices.ContainsFunc(settings.Patches, func(patch *machineconfig.Patch) bool {
		return slices.Contains(patch.ValueNames(), values.MachineName)
	})

	slices.SortFunc(subjects, func(a, b Subject) int { return cmp.Compare(a.Machine.Name, b.Machine.Name) })

	var groups []Group

	index := map[string]int{}

	for _, subject := range subjects {
		key, err := groupKey(subject, hostnamePatched)
		if err != nil {
			return nil, nil, err
		}

		if usesName {
			key += subject.Machine.Name
		}

		i, ok := index[key]
		if !ok {
			i = len(groups)
			index[key] = i
			groups = append(groups, Group{Observed: settings.Observe(subject, nil), key: key})
		}

		groups[i].Owners = append(groups[i].Owners, subject.Owner)
	}

	return groups, settings.Patches, nil
}

func parsedTouchesHostname(patch *machineconfig.Patch) bool { return TouchesHostname(patch.Object()) }

// TouchesHostname reports whether the patch sets or deletes a document that can hold the hostname.
func TouchesHostname(patch *bootstrapv1.TalosConfigPatch) bool {
	spec := &patch.Spec
	holdsHostname := func(kind string) bool {
		return kind == string(machineconfigv1alpha1.KindHostnameConfig) || kind == string(machineconfigv1alpha1.KindConfig)
	}

	return slices.ContainsFunc(spec.Documents, func(document machineconfigv1alpha1.Document) bool { return holdsHostname(string(document.Kind)) }) ||
		slices.ContainsFunc(spec.Deletions, func(deletion bootstrapv1.PatchDeletion) bool { return holdsHostname(deletion.Kind) })
}

// groupKey returns a key that machines with equivalent configs share. Valid hostnames count only if hostnamePatched.
func groupKey(subject Subject, hostnamePatched bool) (string, error) {
	machine := subject.Machine
	hostname := ""

	switch subject.TalosConfig.Spec.Hostname.Source {
	case bootstrapv1.HostnameSourceMachineName:
		hostname = machine.Name
	case bootstrapv1.HostnameSourceInfrastructureMachineName:
		// A machine without an infrastructure name fails to render, so it needs a separate group.
		hostname = cmp.Or(machine.InfrastructureName, "/")
	case bootstrapv1.HostnameSourceAutomatic, "":
	}

	// All DNS labels validate alike.
	if !hostnamePatched && len(validation.IsDNS1123Label(hostname)) == 0 {
		hostname = "label"
	}

	machine.Name = ""
	machine.InfrastructureName = ""

	encoded, err := json.Marshal([]any{
		subject.Cluster.UID, hostname, machine, subject.TalosConfig.Spec, subject.TalosConfig.Status.ConfigContract, values.OfConfig(subject.TalosConfig),
	})
	if err != nil {
		return "", fmt.Errorf("%s %s: encode: %w", subject.Machine.Kind, subject.Machine.Name, err)
	}

	return string(encoded), nil
}

// GroupFingerprint hashes the group's inputs, excluding machine names, and the Cluster's pinned contract.
func (r *Reader) GroupFingerprint(ctx context.Context, group Group, pin string) (Fingerprint, error) {
	state, err := r.facts(ctx, group.Observed)
	if err != nil {
		return Fingerprint{}, err
	}

	state.Machine = machineconfig.Machine{}
	state.TalosConfig = group.key
	state.Secrets = map[string]any{"pin": pin}

	return state.sum()
}

// subjects are the machines of the namespace that have a TalosConfig and a Cluster. Nothing in them may be changed.
func (r *Reader) subjects(ctx context.Context, namespace string) ([]Subject, error) {
	clusters := &clusterv1.ClusterList{}
	configs := &bootstrapv1.TalosConfigList{}
	machines := &clusterv1.MachineList{}
	pools := &clusterv1.MachinePoolList{}

	for _, list := range []client.ObjectList{clusters, configs, machines, pools} {
		if err := r.cache.List(ctx, list, client.InNamespace(namespace), client.UnsafeDisableDeepCopy); err != nil {
			return nil, fmt.Errorf("list %T: %w", list, err)
		}
	}

	byName := make(map[string]*clusterv1.Cluster, len(clusters.Items))
	for i := range clusters.Items {
		byName[clusters.Items[i].Name] = &clusters.Items[i]
	}

	configByName := make(map[string]*bootstrapv1.TalosConfig, len(configs.Items))
	for i := range configs.Items {
		configByName[configs.Items[i].Name] = &configs.Items[i]
	}

	var subjects []Subject

	add := func(owner metav1.Object, machine machineconfig.Machine, clusterName string, bootstrap clusterv1.Bootstrap) {
		ref := bootstrap.ConfigRef
		if ref.APIGroup != bootstrapv1.GroupVersion.Group || ref.Kind != machineconfig.KindTalosConfig || !owner.GetDeletionTimestamp().IsZero() {
			return
		}

		config := configByName[ref.Name]
		if cluster := byName[clusterName]; config != nil && cluster != nil {
			subjects = append(subjects, Subject{TalosConfig: config, Cluster: cluster, Owner: owner, Machine: machine})
		}
	}

	// A Machine without a version, such as an adopted worker, follows its control plane.
	controlPlaneVersions := newestControlPlaneVersions(machines.Items)

	for i := range machines.Items {
		machine := &machines.Items[i]

		rendered := machineconfig.NewMachine(machine)
		rendered.KubernetesVersion = cmp.Or(rendered.KubernetesVersion, controlPlaneVersions[machine.Spec.ClusterName].String())
		add(machine, rendered, machine.Spec.ClusterName, machine.Spec.Bootstrap)
	}

	for i := range pools.Items {
		pool := &pools.Items[i]
		add(pool, machineconfig.NewMachinePool(pool), pool.Spec.ClusterName, pool.Spec.Template.Spec.Bootstrap)
	}

	return subjects, nil
}

// newestControlPlaneVersions returns the newest valid control-plane Machine version of each Cluster, by name.
func newestControlPlaneVersions(machines []clusterv1.Machine) map[string]version.Kubernetes {
	newest := map[string]version.Kubernetes{}

	for i := range machines {
		machine := &machines[i]
		if !metav1.HasLabel(machine.ObjectMeta, clusterv1.MachineControlPlaneLabel) {
			continue
		}

		if parsed, err := version.ParseKubernetes(machine.Spec.Version); err == nil && parsed.Compare(newest[machine.Spec.ClusterName]) > 0 {
			newest[machine.Spec.ClusterName] = parsed
		}
	}

	return newest
}

// Applied returns the patches that apply to the machine, in order, and any selection error.
func (o Observed) Applied() ([]*machineconfig.Patch, error) {
	return machineconfig.SelectPatches(o.input())
}
