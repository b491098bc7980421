// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	jsonpatch "github.com/evanphx/json-patch/v5"
	"github.com/siderolabs/gen/xslices"
	"github.com/siderolabs/talos/pkg/machinery/constants"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/cluster-api/util/labels/format"
	"sigs.k8s.io/cluster-api/util/secret"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/generate/adopt"
	"github.com/maesh-dev/ichor/internal/cli/generate/sidero"
	"github.com/maesh-dev/ichor/internal/cli/load/inventory"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
)

// forkHook is the community fork's pre-terminate hook, which nothing would remove after the migration.
const forkHook = clusterv1.PreTerminateDeleteHookAnnotationPrefix + "/tcp-cleanup"

// Plan is a migration. Its JSON names are a stored format.
type Plan struct {
	Namespace string `json:"namespace"`
	Cluster   string `json:"cluster"`

	// Steps can all be undone.
	Steps []Step `json:"steps"`

	// Old are the objects that the last step deletes.
	Old []Ref `json:"old"`

	// Machines are the names of those that are migrated.
	Machines []string `json:"machines"`

	// Manifests are the new objects to review, without Secrets and the Machines' TalosConfigs. Neither field is stored.
	Manifests []byte   `json:"-"`
	Notes     []string `json:"-"`
}

// planner builds a Plan. It collects errors, so that each step is one statement.
type planner struct {
	*source

	plan  *Plan
	model *adopt.Model

	// result holds the objects as they will be, for the verification.
	result []any
	errs   []error
}

func newPlan(s *source, model *adopt.Model, options Options) (*Plan, error) {
	p := &planner{source: s, model: model, plan: &Plan{Namespace: s.cluster.Namespace, Cluster: s.cluster.Name}}
	s.cluster.TypeMeta = adopt.TypeOf(clusterv1.GroupVersion, clusterv1.ClusterKind)

	p.stopOldProviders()
	controlPlane := p.createObjects()
	p.switchMachines()
	p.switchTemplates()
	p.switchClusterAndResume(controlPlane)

	manifests, err := yamlsyntax.MarshalAll(p.result...)
	if err := errors.Join(append(p.errs, err)...); err != nil {
		return nil, err
	}

	if err := model.Verify(manifests, options.Accepted, options.Schemas); err != nil {
		return nil, cmp.Or(checkNetwork(s.cluster, model.Network), err)
	}

	p.plan.Notes = append(p.plan.Notes, model.Notes...)

	return p.plan, nil
}

// checkNetwork reports where the nodes' subnets or domain differ from the Cluster's, from which Ichor takes them.
func checkNetwork(cluster *clusterv1.Cluster, running clusterv1.ClusterNetwork) error {
	var errs []error

	given := cluster.Spec.ClusterNetwork

	for _, each := range []struct{ field, given, running, preset string }{
		{"pods.cidrBlocks", strings.Join(given.Pods.CIDRBlocks, ","), strings.Join(running.Pods.CIDRBlocks, ","), constants.DefaultIPv4PodCIDR},
		{"services.cidrBlocks", strings.Join(given.Services.CIDRBlocks, ","), strings.Join(running.Services.CIDRBlocks, ","), constants.DefaultIPv4ServiceCIDR},
		{"serviceDomain", given.ServiceDomain, running.ServiceDomain, constants.DefaultDNSDomain},
	} {
		if want := cmp.Or(each.running, each.preset); cmp.Or(each.given, each.preset) != want {
			errs = append(errs, fmt.Errorf("%s differs from its nodes: set spec.clusterNetwork.%s to %s", refTo(cluster), each.field, want))
		}
	}

	return errors.Join(errs...)
}

func refTo(object client.Object) Ref {
	apiVersion, kind := object.GetObjectKind().GroupVersionKind().ToAPIVersionAndKind()

	return Ref{apiVersion, kind, object.GetName()}
}

func (p *planner) encode(value any) json.RawMessage {
	encoded, err := json.Marshal(value)
	p.errs = append(p.errs, err)

	return encoded
}

// encodeForPatch encodes an object with an annotations map even if that is empty. A merge patch between two results
// then removes single annotations, and not the whole map with those that others have added since.
func (p *planner) encodeForPatch(object client.Object) json.RawMessage {
	encoded, err := jsonpatch.MergePatch([]byte(`{"metadata":{"annotations":{}}}`), p.encode(object))
	p.errs = append(p.errs, err)

	return encoded
}

// change runs edit on the object, and adds a step with the merge patches that make and undo that edit.
func (p *planner) change(object client.Object, description string, edit func()) {
	before := p.encodeForPatch(object)

	edit()

	after := p.encodeForPatch(object)
	forward, forwardErr := jsonpatch.CreateMergePatch(before, after)
	backward, backwardErr := jsonpatch.CreateMergePatch(after, before)

	p.errs = append(p.errs, forwardErr, backwardErr)
	p.plan.Steps = append(p.plan.Steps, Step{Description: fmt.Sprintf(description, refTo(object)), Object: refTo(object), Forward: forward, Backward: backward})
}

func (p *planner) create(objects ...any) {
	for _, each := range objects {
		object, _ := each.(client.Object)

		p.result = append(p.result, object.DeepCopyObject())
		p.plan.Steps = append(p.plan.Steps, Step{Description: "create " + refTo(object).String(), Object: refTo(object), Create: p.encode(object)})
	}
}

func (p *planner) await(object client.Object, state State, description string) {
	p.plan.Steps = append(p.plan.Steps, Step{Description: fmt.Sprintf(description, refTo(object)), Object: refTo(object), Await: state})
}

// awaitForward adds a step that waits for the state, and that a rollback skips.
func (p *planner) awaitForward(object client.Object, state State, description string) {
	p.await(object, state, description)
	p.plan.Steps[len(p.plan.Steps)-1].ForwardOnly = true
}

func pause(object client.Object) {
	annotations := map[string]string{clusterv1.PausedAnnotation: "true"}
	maps.Copy(annotations, object.GetAnnotations())
	object.SetAnnotations(annotations)
}

// stopOldProviders adds the steps that pause the rollouts, the Cluster and the old objects. The old objects stay
// paused, because their controllers would keep working on them after the references change.
func (p *planner) stopOldProviders() {
	p.change(p.controlPlane, "pause the old %s", func() { pause(p.controlPlane) })
	p.plan.Old = append(p.plan.Old, refTo(p.controlPlane))

	for i := range p.machines {
		config := p.configs[p.machines[i].Name]

		p.change(config, "pause the old %s", func() { pause(config) })
		p.plan.Old = append(p.plan.Old, refTo(config))
	}

	for _, name := range slices.Sorted(maps.Keys(p.templates)) {
		p.plan.Old = append(p.plan.Old, refTo(p.templates[name]))
	}

	// The await steps also serve a rollback: a MachineDeployment that is unpaused with a stale cache starts a rollout.
	for i := range p.deployments {
		deployment := &p.deployments[i]
		deployment.TypeMeta = adopt.TypeOf(clusterv1.GroupVersion, inventory.KindMachineDeployment)

		if !ptr.Deref(deployment.Spec.Paused, false) {
			paused := deployment.DeepCopy()
			p.change(paused, "pause the rollouts of %s", func() { paused.Spec.Paused = new(true) })
		}

		p.await(deployment, DeploymentUpToDate, "check that %s is up to date")
	}

	p.change(p.cluster, "pause %s", func() { p.cluster.Spec.Paused = new(true) })
}

// members returns the nodes of a MachineDeployment, or of the control plane if the name is empty.
func (p *planner) members(pool string) []*adopt.Member {
	return xslices.Filter(p.model.Members, func(m *adopt.Member) bool { return m.Pool == pool && m.ControlPlane == (pool == "") })
}

func (p *planner) configSpec(nodes []*adopt.Member) bootstrapv1.TalosConfigSpec {
	spec := bootstrapv1.TalosConfigSpec{Platform: adopt.Platform(nodes), Install: adopt.Install(nodes)}
	spec.Hostname.Source = p.hostnameSource(nodes[0].Name)

	return spec
}

// templateSpec returns the spec for new Machines of a MachineDeployment, or of the control plane if the name is empty.
func (p *planner) templateSpec(pool string) bootstrapv1.TalosConfigSpec {
	spec := p.configSpec(p.members(pool))
	spec.ConfigContract = p.model.ContractOf(p.members(pool))

	if spec.Platform == bootstrapv1.PlatformMetal && spec.Install.Disk == "" && spec.Install.DiskSelector == "" {
		p.plan.Notes = append(p.plan.Notes, fmt.Sprintf("new Machines of %s do not get the installer image of the TalosClusterConfig, because its nodes have "+
			"no common install disk or use another image: set install in its TalosConfig spec", cmp.Or(pool, "the control plane")))
	}

	return spec
}

// keepMachineTemplate carries over what the old control plane gives to its Machines.
func (p *planner) keepMachineTemplate(template *controlplanev1.TalosControlPlaneMachineTemplate) {
	old := p.controlPlaneMachines()[0].Spec

	template.ObjectMeta.Labels, _, _ = unstructured.NestedStringMap(p.controlPlane.Object, "spec", "machineTemplate", "metadata", "labels")
	template.ObjectMeta.Annotations, _, _ = unstructured.NestedStringMap(p.controlPlane.Object, "spec", "machineTemplate", "metadata", "annotations")
	template.Spec.Taints = old.Taints
	template.Spec.ReadinessGates = old.ReadinessGates
	template.Spec.Deletion = controlplanev1.MachineDeletionTimeouts{
		NodeDrainTimeoutSeconds:        old.Deletion.NodeDrainTimeoutSeconds,
		NodeVolumeDetachTimeoutSeconds: old.Deletion.NodeVolumeDetachTimeoutSeconds,
		NodeDeletionTimeoutSeconds:     old.Deletion.NodeDeletionTimeoutSeconds,
	}
}

// createObjects adds the steps that create Ichor's shared objects. It returns the control plane, which starts paused.
func (p *planner) createObjects() *controlplanev1.TalosControlPlane {
	model := p.model

	if bundle := p.bundleSecret(); bundle != nil {
		bundle.TypeMeta = adopt.TypeOf(corev1.SchemeGroupVersion, machineconfig.KindSecret)
		model.ClusterConfig.Spec.SecretsRef = nil
		p.result = append(p.result, bundle)
	} else {
		p.create(model.Bundle)
	}

	controlPlane := model.ControlPlane(p.controlPlane.GetName(), p.infrastructureTemplate())
	controlPlane.Spec.TalosConfigSpec = p.templateSpec("")
	p.keepMachineTemplate(&controlPlane.Spec.MachineTemplate)

	ofNodes := xslices.FlatMap(model.Members, func(m *adopt.Member) []any { return m.Objects })
	public := slices.Concat([]any{model.ClusterConfig, controlPlane}, model.Shared, ofNodes)

	for i := range p.deployments {
		template := &bootstrapv1.TalosConfigTemplate{
			TypeMeta: adopt.TypeOf(bootstrapv1.GroupVersion, inventory.KindTalosConfigTemplate), ObjectMeta: model.Meta(p.deployments[i].Name),
		}
		template.Spec.Template.Spec = p.templateSpec(p.deployments[i].Name)
		public = append(public, template)
	}

	manifests, err := yamlsyntax.MarshalAll(public...)
	p.plan.Manifests = manifests
	p.errs = append(p.errs, err)

	pause(controlPlane)
	p.create(slices.Concat(model.Secrets, public)...)

	return controlPlane
}

// switchMachines adds the steps that give each Machine an Ichor TalosConfig, and give the old Secrets new owners.
func (p *planner) switchMachines() {
	for _, m := range p.model.Members {
		machine := &p.machines[slices.IndexFunc(p.machines, func(machine clusterv1.Machine) bool { return machine.Name == m.Name })]
		machine.TypeMeta = adopt.TypeOf(clusterv1.GroupVersion, machineconfig.KindMachine)

		group := []*adopt.Member{m}
		if m.ControlPlane || m.Pool != "" {
			group = p.members(m.Pool)
		}

		p.checkVersion(machine, m, group[0])

		config := &bootstrapv1.TalosConfig{TypeMeta: adopt.TypeOf(bootstrapv1.GroupVersion, machineconfig.KindTalosConfig), ObjectMeta: p.model.Meta(m.Name)}
		config.Spec = p.configSpec(group)
		config.Spec.ConfigContract = m.Contract.String()

		p.create(config)
		p.switchMachine(machine, m.Kubernetes.String())
		p.reparent(ptr.Deref(machine.Spec.Bootstrap.DataSecretName, ""), machine)
		p.plan.Machines = append(p.plan.Machines, m.Name)
		p.result = append(p.result, machine)
	}

	p.reparent(secret.Name(p.cluster.Name, secret.Kubeconfig), p.cluster)
}

// checkVersion requires a node to run the Kubernetes version of the first node in its group. It may differ from the
// Machine's spec.version: users upgrade with talosctl, because editing the old objects replaces Machines.
func (p *planner) checkVersion(machine *clusterv1.Machine, node, first *adopt.Member) {
	switch {
	case !node.Kubernetes.Equal(first.Kubernetes):
		p.errs = append(p.errs, fmt.Errorf("%s runs Kubernetes %s, but %s runs %s: finish the upgrade with talosctl upgrade-k8s, and do not edit spec.version",
			node.Source, node.Kubernetes, first.Source, first.Kubernetes))
	case machine.Spec.Version != node.Kubernetes.String():
		p.plan.Notes = append(p.plan.Notes, fmt.Sprintf("%s has spec.version %s, but its node runs Kubernetes %s: the migration sets that version, and keeps the Machine",
			node.Source, machine.Spec.Version, node.Kubernetes))
	}
}

// switchMachine adds the step that points a Machine to its new TalosConfig. A control-plane Machine also loses its old
// owner, so that Ichor's TalosControlPlane can adopt it.
func (p *planner) switchMachine(machine *clusterv1.Machine, kubernetes string) {
	gates := machine.Spec.ReadinessGates

	p.change(machine, "switch %s to Ichor", func() {
		machine.Spec.Version = kubernetes
		machine.Spec.Bootstrap.ConfigRef = adopt.ReferenceTo(bootstrapv1.GroupVersion, machineconfig.KindTalosConfig, machine.Name)
		metav1.SetMetaDataLabel(&machine.ObjectMeta, bootstrapv1.MachineNameLabel, machine.Name)

		if !util.IsControlPlaneMachine(machine) {
			return
		}

		machine.Labels[clusterv1.MachineControlPlaneNameLabel] = format.MustFormatValue(p.controlPlane.GetName())
		machine.OwnerReferences = slices.DeleteFunc(slices.Clone(machine.OwnerReferences), ownedByOldProvider)

		// The hook is part of the edit so that a rollback removes it.
		metav1.SetMetaDataAnnotation(&machine.ObjectMeta, controlplanev1.PreTerminateHookAnnotation, "")
		delete(machine.Annotations, forkHook)
	})

	if !util.IsControlPlaneMachine(machine) {
		return
	}

	// A rollback must also remove the readiness gates that Ichor adds later.
	step := &p.plan.Steps[len(p.plan.Steps)-1]
	later := p.encode(map[string]any{"spec": map[string]any{"readinessGates": gates}})

	backward, err := jsonpatch.MergeMergePatches(step.Backward, later)
	step.Backward = backward
	p.errs = append(p.errs, err)
}

func ownedByOldProvider(owner metav1.OwnerReference) bool {
	return strings.HasPrefix(owner.APIVersion, sidero.ControlPlaneGroup+"/") || strings.HasPrefix(owner.APIVersion, sidero.BootstrapGroup+"/")
}

// reparent gives a Secret of the old providers a new owner, so that it is not deleted with the old objects.
func (p *planner) reparent(name string, owner client.Object) {
	stored := p.secrets[name]
	if stored == nil || !slices.ContainsFunc(stored.OwnerReferences, ownedByOldProvider) {
		return
	}

	ref := refTo(owner)
	object := &corev1.Secret{TypeMeta: adopt.TypeOf(corev1.SchemeGroupVersion, machineconfig.KindSecret), ObjectMeta: stored.ObjectMeta}

	p.change(object, "give %s to "+ref.String(), func() {
		object.OwnerReferences = []metav1.OwnerReference{{APIVersion: ref.APIVersion, Kind: ref.Kind, Name: ref.Name, UID: owner.GetUID()}}
	})
}

// switchTemplates edits each MachineDeployment and its MachineSets alike, which causes no rollout.
func (p *planner) switchTemplates() {
	for i := range p.deployments {
		deployment := &p.deployments[i]
		switchSpec := func(spec *clusterv1.MachineSpec) {
			spec.Bootstrap.ConfigRef = adopt.ReferenceTo(bootstrapv1.GroupVersion, inventory.KindTalosConfigTemplate, deployment.Name)
			spec.Version = p.members(deployment.Name)[0].Kubernetes.String()
		}

		for j := range p.sets {
			if set := &p.sets[j]; metav1.IsControlledBy(set, deployment) && ptr.Deref(set.Spec.Replicas, 0) > 0 {
				set.TypeMeta = adopt.TypeOf(clusterv1.GroupVersion, inventory.KindMachineSet)
				p.change(set, "switch %s to Ichor", func() { switchSpec(&set.Spec.Template.Spec) })
			}
		}

		p.change(deployment, "switch %s to Ichor", func() { switchSpec(&deployment.Spec.Template.Spec) })
	}
}

func (p *planner) switchClusterAndResume(controlPlane *controlplanev1.TalosControlPlane) {
	p.change(p.cluster, "switch %s to Ichor", func() {
		p.cluster.Spec.ControlPlaneRef = adopt.ReferenceTo(controlplanev1.GroupVersion, inventory.KindTalosControlPlane, controlPlane.Name)
	})
	p.await(controlPlane, ControlPlanePaused, "check that Ichor's manager has seen %s")
	p.change(controlPlane, "resume %s", func() { delete(controlPlane.Annotations, clusterv1.PausedAnnotation) })
	p.change(p.cluster, "resume %s", func() { p.cluster.Spec.Paused = nil })
	p.awaitForward(controlPlane, ControlPlaneAdopted, "wait until %s has a Machine for every etcd member")

	p.result = append(p.result, p.cluster)

	for i := range p.deployments {
		deployment := &p.deployments[i]
		p.awaitForward(deployment, DeploymentUpToDate, "check that %s is up to date")
		p.result = append(p.result, deployment)

		if !ptr.Deref(deployment.Spec.Paused, false) {
			deployment.Spec.Paused = new(true)
			p.change(deployment, "resume the rollouts of %s", func() { deployment.Spec.Paused = nil })
		}
	}
}
