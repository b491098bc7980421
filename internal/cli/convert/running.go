// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"encoding/json"
	"errors"
	"path"
	"slices"
	"strconv"
	"strings"

	machineryconfig "github.com/siderolabs/talos/pkg/machinery/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/k8s"
	"github.com/siderolabs/talos/pkg/machinery/config/types/runtime"
	"go.yaml.in/yaml/v4"
	corev1 "k8s.io/api/core/v1"
	kjson "sigs.k8s.io/json"

	machineconfigv1alpha1 "github.com/maesh-dev/ichor/api/machineconfig/v1alpha1"
	"github.com/maesh-dev/ichor/internal/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/text/yamlsyntax"
)

// respell rewrites a running config, without changing its meaning, so that a patch for the base config can express it.
func respell(file []*source, running, base machineryconfig.Provider) {
	for _, s := range file {
		s.pruned = true

		switch _, owned := machineconfigv1alpha1.Denied(s.id.Kind); {
		case owned:
			s.done = true
		case s.id.Kind == merge.LegacyKind:
			s.respellLegacy(running, base)
		case s.id.Kind == k8s.KubeStaticPodConfig:
			dropStrayFields(find(s.root, "/pod"))
		case s.id.Kind == runtime.UnattendedInstallConfigKind:
			// Ichor's default differs from that of Talos.
			s.setDefault("/provisioning/wipe", boolean(running.UnattendedInstallConfig().VolumeWipe()))
		}
	}
}

func (s *source) respellLegacy(running, base machineryconfig.Provider) {
	for _, field := range machineconfigv1alpha1.OwnedFields() {
		prune(s.root, field.Pointer)
	}

	if pods := find(s.root, "/machine/pods"); pods != nil {
		for _, pod := range pods.Content {
			dropStrayFields(pod)
		}
	}

	if _, hasDocuments := merge.Find[*k8s.KubeletConfigV1Alpha1](base.Documents()); hasDocuments {
		s.leaveToFallback(running, base)
	}
}

// leaveToFallback prepares the legacy sections that stand in for documents of the base config. Rendering fills in their images and
// networks, which then follow the Machine and the Cluster.
//
//nolint:staticcheck // It reads the legacy fields.
func (s *source) leaveToFallback(running, base machineryconfig.Provider) {
	generated := []string{base.K8sKubeletConfig().Image()}
	if base.Machine().Type().IsControlPlane() {
		generated = append(generated, base.K8sAPIServerConfig().Image(), base.K8sControllerManagerConfig().Image(), base.K8sSchedulerConfig().Image())
	}

	for _, section := range []string{"/machine/kubelet", "/cluster/apiServer", "/cluster/controllerManager", "/cluster/scheduler"} {
		if image := find(s.root, section+"/image"); image != nil && slices.Contains(generated, image.Value) {
			prune(s.root, section+"/image")
		}
	}

	machine, cluster := merge.Legacy(running.Documents())

	// Rendering turns these on unless they are set.
	if machine.MachineKubelet != nil {
		s.setDefault("/machine/kubelet/defaultRuntimeSeccompProfileEnabled", boolean(false))
		s.setDefault("/machine/kubelet/disableManifestsDirectory", boolean(false))
	}

	if cluster.ClusterNetwork != nil {
		s.setDefault("/cluster/network", &yaml.Node{Kind: yaml.MappingNode})
	}
}

// setDefault sets a field unless it has a value or its parent is missing.
func (s *source) setDefault(pointer string, value *yaml.Node) {
	parent, present := find(s.root, path.Dir(pointer)), find(s.root, pointer)
	if parent == nil || present != nil && !isNull(present) {
		return
	}

	prune(s.root, pointer)

	parent.Content = append(parent.Content, &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: path.Base(pointer)}, value)
}

func boolean(value bool) *yaml.Node {
	return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!bool", Value: strconv.FormatBool(value)}
}

// dropStrayFields removes the fields of a static pod that the kubelet ignores. The conversion reports any other problem of the pod.
func dropStrayFields(pod *yaml.Node) {
	if pod == nil {
		return
	}

	encoded, _ := json.Marshal(freeForm(pod))
	stray, _ := kjson.UnmarshalStrict(encoded, &corev1.Pod{}, kjson.DisallowUnknownFields)

	for _, each := range stray {
		if field, ok := errors.AsType[kjson.FieldError](each); ok {
			prune(pod, "/"+strings.Join(yamlsyntax.PathTokens(field.FieldPath()), "/"))
		}
	}
}
