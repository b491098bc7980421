// SPDX-License-Identifier: Apache-2.0

package patches

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	machineconfigv1alpha1 "github.com/maesh-dev/ichor/api/machineconfig/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/cli/load/inventory"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/core/convert"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// trialCluster is the cluster name and namespace used to test-render a converted patch.
const trialCluster = "trial"

// renderPatchAlone renders new machines with only the patch: one of the given type, or one of each if that is empty.
func renderPatchAlone(result *convert.Result, contract version.Contract, onlyType string, found *analysis.Findings) error {
	kubernetes, err := version.NewestKubernetes(contract.Talos())
	if err != nil {
		return err
	}

	// If an image in the patch pins a Kubernetes version, render for that version.
	if pinned, ok := machineconfig.ParsePatch(result.Patch).Kubernetes(); ok && version.CheckKubernetes(contract.Talos(), pinned) == nil {
		kubernetes = pinned
	}

	if result.Whole != nil {
		kubernetes = result.Whole.Kubernetes
	}

	set := trialSet(result, contract)

	for _, machineType := range MachineTypes {
		if onlyType == "" || onlyType == machineType {
			set.Machines = append(set.Machines, trialMachine(machineType, kubernetes))
		}
	}

	subjects, _, err := inventory.Subjects(set)
	if err != nil {
		return err
	}

	renderer := inventory.NewRenderer(set)

	for _, subject := range subjects {
		// The trial machines are alternatives, not members of one cluster.
		subject.Machines = nil

		rendered, err := renderer.Render(subject, true)
		if err != nil {
			addRenderErrors(result, found, subject, err)

			continue
		}

		for _, warning := range rendered.Warnings {
			found.Add(findingFromWarning(result, warning), subject.Machine.Name)
		}

		for _, source := range rendered.Provenance.Ineffective {
			if place, ok := result.Find(source.Path); ok && source.Kind == machineconfig.KindTalosConfigPatch {
				found.Add(warningAt(place, fmt.Sprintf("changes nothing in the config of a new machine (config contract %s)", contract)), subject.Machine.Name)
			}
		}
	}

	return nil
}

// suggestFlags returns advice, or false, for a patch that failed to render with the given contract. It tries older
// contracts and the control-plane machine type, unless the user or the input has fixed them.
func (o *ConvertOptions) suggestFlags(result *convert.Result, failed version.Contract) (string, bool) {
	var older []version.Contract
	if !o.ContractSet && result.Whole == nil {
		older = slices.DeleteFunc(version.Supported(), func(contract version.Contract) bool { return !contract.Less(failed) })
	}

	renders := func(contract version.Contract, machineType string) bool {
		found := analysis.NewFindings(&manifest.Set{})

		return renderPatchAlone(result, contract, machineType, found) == nil && found.Count(analysis.SeverityError) == 0
	}

	for _, contract := range slices.Backward(older) {
		if renders(contract, o.MachineType) {
			return fmt.Sprintf("config contract %s is only the default: --contract %s accepts the input unchanged", failed, contract), true
		}
	}

	if o.MachineType != "" {
		return "", false
	}

	const advice = "the patch is rendered for both machine types by default: %s--machine-type controlplane accepts the input unchanged"

	if renders(failed, machineTypeControlPlane) {
		return fmt.Sprintf(advice, ""), true
	}

	for _, contract := range slices.Backward(older) {
		if renders(contract, machineTypeControlPlane) {
			return fmt.Sprintf(advice, "--contract "+contract.String()+" "), true
		}
	}

	return "", false
}

func checkWithoutRendering(result *convert.Result, found *analysis.Findings) {
	patch := machineconfig.ParsePatch(result.Patch)
	reported := patch.UnfilledVariables() // result.Warnings has these, with line numbers

	warnings, err := patch.Review()
	for _, warning := range warnings {
		if !slices.Contains(reported, warning) {
			found.Add(findingFromWarning(result, warning), "")
		}
	}

	for _, each := range machineconfig.Errors(err) {
		found.Add(findingFromError(result, each), "")
	}
}

// trialSet returns the objects of a placeholder cluster that uses the patch.
func trialSet(result *convert.Result, contract version.Contract) *manifest.Set {
	patch := result.Patch.DeepCopy()
	patch.Namespace = trialCluster
	patch.Spec.ClusterName = trialCluster

	set := &manifest.Set{
		Clusters: []*clusterv1.Cluster{{
			ObjectMeta: metav1.ObjectMeta{Name: trialCluster, Namespace: trialCluster},
			Spec:       clusterv1.ClusterSpec{ControlPlaneEndpoint: clusterv1.APIEndpoint{Host: "endpoint.invalid", Port: 6443}},
		}},
		TalosConfigPatches: []*bootstrapv1.TalosConfigPatch{patch},
	}

	talos := contract.Talos().WithBackports()
	if result.Whole != nil {
		talos = result.Whole.Talos
	}

	clusterConfig := &bootstrapv1.TalosClusterConfig{ObjectMeta: set.Clusters[0].ObjectMeta}
	clusterConfig.Spec.ClusterName = trialCluster
	clusterConfig.Spec.Talos.Version = talos.String()
	set.TalosClusterConfigs = append(set.TalosClusterConfigs, clusterConfig)
	set.Clusters[0].Spec.ClusterNetwork = result.Cluster.Spec.ClusterNetwork

	if endpoint := result.Cluster.Spec.ControlPlaneEndpoint; endpoint.IsValid() {
		set.Clusters[0].Spec.ControlPlaneEndpoint = endpoint
	}

	if configMap := result.ConfigMap.DeepCopy(); configMap != nil {
		configMap.Namespace = trialCluster
		set.ConfigMaps = append(set.ConfigMaps, configMap)
	}

	if secret := result.Secret.DeepCopy(); secret != nil {
		secret.Namespace = trialCluster
		manifest.MergeStringData(secret)
		set.Secrets = append(set.Secrets, secret)
	}

	setsInstall := slices.ContainsFunc(patch.Spec.Documents, func(document machineconfigv1alpha1.Document) bool {
		legacy := document.Config != nil && document.Config.Machine != nil && document.Config.Machine.Install != nil

		return document.Kind == machineconfigv1alpha1.KindUnattendedInstallConfig || (legacy && result.Whole == nil)
	})

	for _, name := range MachineTypes {
		config := &bootstrapv1.TalosConfig{ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: trialCluster}}
		config.Spec.ConfigContract = contract.String()

		// Install settings in a patch supplement spec.install and may lack required fields without it.
		if setsInstall {
			config.Spec.Install = bootstrapv1.InstallSpec{Disk: "/dev/trial", Image: "installer.invalid/installer:" + contract.Talos().String()}
		}

		set.TalosConfigs = append(set.TalosConfigs, config)
	}

	return set
}

func trialMachine(machineType string, kubernetes version.Kubernetes) *clusterv1.Machine {
	machine := &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Name: machineType, Namespace: trialCluster, Labels: map[string]string{}}}
	if machineType == machineTypeControlPlane {
		machine.Labels[clusterv1.MachineControlPlaneLabel] = ""
	}

	machine.Spec.ClusterName = trialCluster
	machine.Spec.Version = kubernetes.String()
	machine.Spec.InfrastructureRef.Name = machineType
	machine.Spec.Bootstrap.ConfigRef = clusterv1.ContractVersionedObjectReference{
		APIGroup: bootstrapv1.GroupVersion.Group, Kind: machineconfig.KindTalosConfig, Name: machineType,
	}

	return machine
}

func addRenderErrors(result *convert.Result, found *analysis.Findings, subject *inventory.Subject, err error) {
	errs := machineconfig.Errors(err)
	if len(errs) == 0 {
		found.Add(analysis.Finding{Severity: analysis.SeverityError, Message: err.Error()}, subject.Machine.Name)
	}

	for _, fault := range errs {
		found.Add(findingFromError(result, fault), subject.Machine.Name)
	}
}

func findingFromError(result *convert.Result, fault *machineconfig.Error) analysis.Finding {
	finding := analysis.Finding{Severity: analysis.SeverityError, Document: fault.Document, Field: fault.Field, Reason: fault.Reason, Message: fault.Err.Error()}

	// The other sources are objects of the trial, which the user has never seen.
	switch fault.Source.Kind {
	case machineconfig.KindTalosConfigPatch:
		if place, ok := inputLocationOf(result, fault); ok {
			finding.Location = errorAt(place, "").Location
		}
	case machineconfig.KindCluster:
		if place, ok := result.FindInCluster(fault.Source.Path); ok {
			return errorAt(place, finding.Message)
		}
	}

	return finding
}

// findingFromWarning converts a warning to a finding, with the input field's location in place of the patch's name.
func findingFromWarning(result *convert.Result, warning string) analysis.Finding {
	source := machineconfig.Source{Layer: machineconfig.Layer(result.Patch.Spec.Layer), Kind: machineconfig.KindTalosConfigPatch, Name: result.Patch.Name}

	for path, place := range result.Fields() {
		source.Path = path

		prefix := machineconfig.Error{Source: source, Document: place.Document, Field: place.Pointer, Err: errors.New("")}
		if message, ok := strings.CutPrefix(warning, prefix.Error()); ok {
			return warningAt(place, message)
		}
	}

	return warningAt(convert.Place{}, warning)
}

var sourceIndex = regexp.MustCompile(`^spec\.documents\[(\d+)\]$`)

// inputLocationOf returns the input location of a render error, down to the field if the document sets it.
func inputLocationOf(result *convert.Result, fault *machineconfig.Error) (convert.Place, bool) {
	if match := sourceIndex.FindStringSubmatch(fault.Source.Path); match != nil {
		if index, err := strconv.Atoi(match[1]); err == nil {
			return result.FindField(index, fault.Field)
		}
	}

	return result.Find(strings.TrimSuffix(fault.Source.Path, "."))
}
