// SPDX-License-Identifier: Apache-2.0

package sidero

import (
	"fmt"

	"github.com/maesh-dev/ichor/internal/core/installer"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// upgradeOrder is the remedy for a version that Ichor does not support.
var upgradeOrder = fmt.Sprintf("for a new cluster, raise the version; for a running one, first upgrade Talos and Kubernetes in turns under the old providers, "+
	"one minor version at a time, until the nodes run Talos %s or newer with a Kubernetes that it supports, then upgrade Cluster API, and then run 'clusterctl ichor migrate'",
	version.Supported()[0])

// adviseOnVersions reports what the user must decide about the versions of a converted object.
func (c *conversion) adviseOnVersions(o *object, t *translation) {
	oldest := version.Supported()[0]
	image, _ := installer.Stock(*t.installerField())
	installs, _ := version.ParseContract(minorVersion.FindString(image.Version))

	switch {
	case isKubernetesTooOld(t.input.Machine.KubernetesVersion):
		c.warn(o, "Kubernetes %s is too old for Ichor: %s", t.input.Machine.KubernetesVersion, upgradeOrder)
	case !installs.IsZero() && installs.Less(oldest):
		c.warn(o, "the installer has Talos %s, which is too old for Ichor: %s", image.Version, upgradeOrder)
	case installs.IsZero() && t.input.Contract.Less(oldest):
		c.note(fmt.Sprintf("an old config contract can stay, but the machines must not boot a Talos before %s: %s", oldest, upgradeOrder))
	}

	if c.overridesVersion(o) {
		c.warn(o, "talosVersion is newer than --contract, so configContract is %s", c.Contract)
	} else if len(t.rejections) > 0 && t.input.Contract == version.Newest() {
		c.note("an old provider that was built on an earlier Talos than talosVersion generated the configs of that release: if yours was, " +
			"convert the original files with that version as --contract")
	}

	if o.talos == nil {
		c.note("to have Ichor upgrade Talos, add a TalosClusterConfig with spec.talos, and replace any installer image in the patches with spec.install")
	}
}

func isKubernetesTooOld(release string) bool {
	talos := version.Supported()[0].Talos()
	kubernetes, _ := version.ParseKubernetes(release) // An invalid one was replaced with a sample.
	newest, _ := version.NewestKubernetes(talos)

	return version.CheckKubernetes(talos, kubernetes) != nil && kubernetes.Minor() < newest.Minor()
}
