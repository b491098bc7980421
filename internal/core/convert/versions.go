// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"errors"
	"regexp"
	"slices"

	"github.com/siderolabs/gen/xslices"
	machineryconfig "github.com/siderolabs/talos/pkg/machinery/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/k8s"
	"github.com/siderolabs/talos/pkg/machinery/config/types/runtime"
	"github.com/siderolabs/talos/pkg/machinery/config/types/v1alpha1"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// contractOf returns the newest config contract with the config's layout that its installer's Talos release can read. If there is
// none, or the release is unknown, it returns the oldest one with that layout, which the most releases can read.
func contractOf(provider machineryconfig.Provider) version.Contract {
	_, multidoc := merge.Find[*k8s.KubeClusterConfigV1Alpha1](provider.Documents())
	installed := installedMinor(provider)

	var contract version.Contract

	for _, each := range version.Supported() {
		sameLayout := each.Machinery().MultidocKubernetesConfigSupported() == multidoc
		if sameLayout && (contract.IsZero() || !installed.Less(each)) {
			contract = each
		}
	}

	return contract
}

var minorTag = regexp.MustCompile(`:(v1\.\d+)\.\d+[^/]*$`)

// installedMinor returns the newest contract that the Talos in the installer's tag reads, or zero if it is unknown.
func installedMinor(provider machineryconfig.Provider) version.Contract {
	image := provider.Machine().Install().Image()
	if install, ok := merge.Find[*runtime.UnattendedInstallConfigV1Alpha1](provider.Documents()); ok {
		image = install.Installer.Image
	}

	match := minorTag.FindStringSubmatch(image)
	if match == nil {
		return version.Contract{}
	}

	if talos, err := version.ParseTalos(match[1] + ".0"); err == nil {
		return talos.Contract()
	}

	minor, _ := version.ParseContract(match[1]) // zero on error

	return minor
}

// chooseVersions sets the Kubernetes version, and the oldest Talos release that fits the config. The installer image
// gives only a lower bound, because talosctl upgrade does not update it.
func (w *Whole) chooseVersions(provider machineryconfig.Provider, legacy *source, file []*source) error {
	var ok bool

	if w.Kubernetes, ok = rules.PinnedKubernetes(provider.Documents()); !ok {
		return errors.New("cannot determine the Kubernetes version: set the kubelet image with a version tag")
	}

	compatible := xslices.Filter(version.Minors(), func(talos version.Talos) bool {
		return !talos.Contract().Less(w.Contract) && version.CheckKubernetes(talos, w.Kubernetes) == nil
	})

	candidates := xslices.Map(compatible, version.Talos.WithBackports)
	if len(candidates) == 0 {
		return errorf(kubeletImage(legacy, file), "%v; change the cluster to a supported version with talosctl upgrade-k8s, and convert its new config",
			version.CheckKubernetesOfAny(w.Contract, w.Kubernetes))
	}

	installed := installedMinor(provider)
	fitting := slices.IndexFunc(candidates, func(talos version.Talos) bool { return !talos.Contract().Less(installed) && supportsAll(talos, file) })
	w.Talos = candidates[max(fitting, 0)]

	return nil
}

// supportsAll reports whether the release has every kind and field of the documents.
func supportsAll(talos version.Talos, file []*source) bool {
	return !slices.ContainsFunc(file, func(s *source) bool {
		kind := s.id.Kind
		if kind == merge.LegacyKind {
			kind = v1alpha1.Version
		}

		return version.CheckDocument(talos, kind, pointersIn(s.root)...) != nil
	})
}

// kubeletImage returns the location of the image that specifies the Kubernetes version.
func kubeletImage(legacy *source, file []*source) Place {
	if i := slices.IndexFunc(file, func(s *source) bool { return s.id.Kind == k8s.KubeletConfig }); i >= 0 {
		return file[i].at("/image")
	}

	return legacy.at("/machine/kubelet/image")
}
