// SPDX-License-Identifier: Apache-2.0

package adopt

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/siderolabs/gen/xslices"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// The suffixes of the names of shared objects.
const (
	clusterSuffix      = "-cluster"
	controlPlaneSuffix = "-control-plane"
	workersSuffix      = "-workers"

	// These have a dot, which the name of a node's patch never has.
	poolInfix       = ".pool-"
	deletionsSuffix = ".deletions"
)

// firstPriority puts a patch of the Cluster layer before those that are added later.
const firstPriority = -100

var sharedNames = []string{clusterSuffix, controlPlaneSuffix, workersSuffix}

// hostSpecific are the settings that one node alone does not pass on to new machines of its role.
var hostSpecific = []string{
	hostnameKind, legacyHostnameLocation, "Config/machine/network/interfaces", "Config/machine/install/disk", "Config/machine/install/diskSelector",
	"Config/machine/disks", "Config/machine/certSANs", "Config/machine/nodeLabels", "Config/machine/nodeAnnotations", "Config/machine/nodeTaints",
	"KubeNodeConfig/labels", "KubeNodeConfig/annotations", "KubeNodeConfig/taints", "UnattendedInstallConfig",
	"LinkConfig", "LinkAliasConfig", "BondConfig", "BridgeConfig", "VLANConfig", "VRFConfig", "VethConfig", "DummyLinkConfig", "WireguardConfig",
	"EthernetConfig", "DHCPv4Config", "DHCPv6Config", "Layer2VIPConfig", "HCloudVIPConfig", "BGPInstanceConfig", "PCIDriverRebindConfig",
	"UserVolumeConfig", "RawVolumeConfig", "SwapVolumeConfig", "ExistingVolumeConfig", "LVMVolumeGroupConfig", "LVMLogicalVolumeConfig", "RAIDArrayConfig",
}

// roleIndependent are the settings of a cluster without workers that its future workers need too.
var roleIndependent = []string{
	"Config/machine/registries", "Config/machine/time", "Config/machine/env", "Config/machine/envFrom", "Config/machine/kubelet", "Config/machine/sysctls",
	"Config/machine/kernel", "Config/machine/logging", "Config/machine/systemDiskEncryption", "Config/machine/network/nameservers",
	"Config/machine/network/searchDomains", "Config/machine/network/extraHostEntries", "Config/machine/network/kubespan",
	"Config/machine/features/kubePrism", "Config/machine/features/hostDNS", "Config/cluster/discovery", "Config/cluster/network/cni",
	"Config/cluster/externalCloudProvider", "RegistryMirrorConfig", "RegistryAuthConfig", "RegistryTLSConfig", "TrustedRootsConfig", "TimeSyncConfig",
	"ResolverConfig", "StaticHostConfig", "EnvironmentConfig", "SysctlConfig", "KernelModuleConfig", "KubeletConfig", "KubePrismConfig", "KubeSpanConfig",
	"DiscoveryServiceConfig", "VolumeConfig",
}

// assignLayers moves each setting to the widest layer whose nodes all have it.
func (model *Model) assignLayers() error {
	controlPlanes, workers := withRole(model.Members, true), withRole(model.Members, false)

	for _, m := range model.Members {
		if m.NamedByTemplate {
			m.settings = slices.DeleteFunc(m.settings, func(s setting) bool { return s.under(hostnameKind) })
		}
	}

	var everywhere, ofControlPlanes, ofWorkers []setting

	takeWidest := func() {
		everywhere = append(everywhere, takeCommon(model.Members, func(s setting) bool { return len(workers) > 0 || s.under(roleIndependent...) })...)
		ofControlPlanes = append(ofControlPlanes, model.takeShared(controlPlanes)...)
		ofWorkers = append(ofWorkers, model.takeShared(workers)...)
	}

	// Settings that are already equal are shared first. useValues then makes more of them equal, by moving the
	// differences to the TalosHosts, which Machines from templates do not have.
	takeWidest()

	if !model.FromTemplates {
		model.useValues()
		takeWidest()
	}

	errs := []error{
		model.share(model.Name+clusterSuffix, model.Members, everywhere, bootstrapv1.TalosConfigPatchSpec{Layer: bootstrapv1.PatchLayerCluster}),
		model.share(model.Name+controlPlaneSuffix, controlPlanes, ofControlPlanes, roleLayer(bootstrapv1.MachineRoleControlPlane)),
		model.share(model.Name+workersSuffix, workers, ofWorkers, roleLayer(bootstrapv1.MachineRoleWorker)),
	}

	pools := map[string][]*Member{}
	for _, m := range workers {
		pools[m.Pool] = append(pools[m.Pool], m)
	}

	delete(pools, "")

	for _, pool := range slices.Sorted(maps.Keys(pools)) {
		spec := selecting(bootstrapv1.PatchLayerPool, clusterv1.MachineDeploymentNameLabel, pool)
		errs = append(errs, model.share(pool+"-pool", pools[pool], model.takeShared(pools[pool]), spec))
	}

	// A Machine from a template gets another name, which a selector of names would miss.
	if !model.FromTemplates {
		errs = append(errs, model.sharePoolPatches())
	}

	for _, m := range model.Members {
		model.noteOwnSettings(m)

		var err error

		m.Objects, err = model.patches(m.Name, []*Member{m}, m.settings, selecting(bootstrapv1.PatchLayerMachine, model.NodeLabel, m.Name))
		errs = append(errs, err)
	}

	return errors.Join(errs...)
}

// sharePoolPatches adds a Pool patch for each set of nodes that still have settings in common.
func (model *Model) sharePoolPatches() error {
	var errs []error

	owners := map[setting][]*Member{}

	for _, m := range model.Members {
		for _, each := range m.settings {
			owners[each] = append(owners[each], m)
		}
	}

	for _, m := range model.Members {
		for _, each := range slices.Clone(m.settings) {
			group := owners[each]
			if len(group) == 1 || !slices.Contains(m.settings, each) {
				continue
			}

			spec := bootstrapv1.TalosConfigPatchSpec{Layer: bootstrapv1.PatchLayerPool}
			spec.MachineSelector = model.selectorOfNames(group)

			settings := takeCommon(group, func(s setting) bool { return len(owners[s]) == len(group) })
			errs = append(errs, model.share(fmt.Sprintf("%s%s%d", model.Name, poolInfix, len(errs)+1), group, settings, spec))
		}
	}

	return errors.Join(errs...)
}

// noteOwnSettings adds a note about the settings that only this Machine has, because its replacement will lack them.
func (model *Model) noteOwnSettings(m *Member) {
	unshared := xslices.Filter(m.settings, func(s setting) bool { return !s.under(hostnameKind, legacyHostnameLocation) })
	if model.FromTemplates && len(unshared) > 0 {
		locations := xslices.Map(unshared, func(s setting) string { return s.location })
		model.note("%s differs from the others in %s: these settings are in its own patch, and new Machines do not get them", m.Source, prose.Names(locations))
	}
}

func roleLayer(role bootstrapv1.MachineRole) bootstrapv1.TalosConfigPatchSpec {
	return bootstrapv1.TalosConfigPatchSpec{Layer: bootstrapv1.PatchLayerRole, Role: role}
}

func selecting(layer bootstrapv1.PatchLayer, label, value string) bootstrapv1.TalosConfigPatchSpec {
	spec := bootstrapv1.TalosConfigPatchSpec{Layer: layer}
	spec.MachineSelector = &metav1.LabelSelector{MatchLabels: map[string]string{label: value}}

	return spec
}

// takeShared removes and returns the settings that a group has in common. A single node keeps those specific to it.
func (model *Model) takeShared(group []*Member) []setting {
	return takeCommon(group, func(s setting) bool {
		switch {
		case len(group) > 1:
			return true
		case model.FromTemplates:
			return !s.identifiesNode()
		default:
			return !s.under(hostSpecific...)
		}
	})
}

// takeCommon removes the eligible settings that all nodes of the group have from those nodes, and returns them.
func takeCommon(group []*Member, eligible func(setting) bool) []setting {
	if len(group) == 0 {
		return nil
	}

	count := map[setting]int{}

	for _, m := range group {
		for _, s := range m.settings {
			count[s]++
		}
	}

	shared := func(s setting) bool { return count[s] == len(group) && eligible(s) }
	taken := xslices.Filter(group[0].settings, shared)

	for _, m := range group {
		m.settings = slices.DeleteFunc(m.settings, shared)
	}

	return taken
}

func (model *Model) share(name string, nodes []*Member, settings []setting, spec bootstrapv1.TalosConfigPatchSpec) error {
	objects, err := model.patches(name, nodes, settings, spec)
	model.Shared = append(model.Shared, objects...)

	return err
}

// patches returns the objects for the settings of some nodes. Deletions go to a patch that precedes all others, so that
// they remove only what Ichor generates, and never what a later patch sets.
func (model *Model) patches(name string, nodes []*Member, settings []setting, spec bootstrapv1.TalosConfigPatchSpec) ([]any, error) {
	first := bootstrapv1.TalosConfigPatchSpec{Layer: bootstrapv1.PatchLayerCluster, Priority: new(int32(firstPriority))}

	if spec.Layer == bootstrapv1.PatchLayerCluster {
		return model.patch(name, nodes, settings, first)
	}

	first.MachineSelector = spec.MachineSelector

	switch spec.Role {
	case bootstrapv1.MachineRoleControlPlane:
		first.MachineSelector = matching(clusterv1.MachineControlPlaneLabel, metav1.LabelSelectorOpExists)
	case bootstrapv1.MachineRoleWorker:
		first.MachineSelector = matching(clusterv1.MachineControlPlaneLabel, metav1.LabelSelectorOpDoesNotExist)
	}

	deletions, deletionsErr := model.patch(name+deletionsSuffix, nodes, xslices.Filter(settings, setting.deletesEarly), first)
	others, err := model.patch(name, nodes, slices.DeleteFunc(slices.Clone(settings), setting.deletesEarly), spec)

	return append(deletions, others...), errors.Join(deletionsErr, err)
}

// patch returns a TalosConfigPatch with its ConfigMap, and adds its Secret to the model.
func (model *Model) patch(name string, nodes []*Member, settings []setting, spec bootstrapv1.TalosConfigPatchSpec) ([]any, error) {
	if len(settings) == 0 {
		return nil, nil
	}

	values := model.movableMeta(name + "-values")

	content, err := join(settings, values.Name)
	if err == nil {
		err = recode(content.documents, &spec.Documents)
	}

	if err != nil {
		return nil, fmt.Errorf("build TalosConfigPatch %s: %w", name, err)
	}

	if slices.ContainsFunc(settings, func(s setting) bool { return s.usesValues }) {
		spec.Values = bootstrapv1.Enabled
	}

	spec.ClusterName = model.Name
	spec.Deletions = content.deletions
	patch := &bootstrapv1.TalosConfigPatch{TypeMeta: TypeOf(bootstrapv1.GroupVersion, "TalosConfigPatch"), ObjectMeta: model.Meta(name), Spec: spec}

	for _, rule := range model.Allow {
		annotate(patch, bootstrapv1.AllowAnnotation, rule)
	}

	for _, m := range nodes {
		m.patches = append(m.patches, patch)
	}

	if len(content.secrets) > 0 {
		model.Secrets = append(model.Secrets,
			&corev1.Secret{TypeMeta: TypeOf(corev1.SchemeGroupVersion, machineconfig.KindSecret), ObjectMeta: values, StringData: content.secrets})
	}

	if len(content.public) == 0 {
		return []any{patch}, nil
	}

	return []any{patch, &corev1.ConfigMap{TypeMeta: TypeOf(corev1.SchemeGroupVersion, "ConfigMap"), ObjectMeta: values, Data: content.public}}, nil
}
