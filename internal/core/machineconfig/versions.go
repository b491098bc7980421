// SPDX-License-Identifier: Apache-2.0

package machineconfig

import (
	"github.com/maesh-dev/ichor/internal/core/version"
)

// checkVersions verifies that the Talos version, Kubernetes version and config contract are compatible.
func (r *render) checkVersions() error {
	talos, err := r.talos()
	if err != nil {
		return err
	}

	kubernetes, err := version.ParseKubernetes(r.in.Machine.KubernetesVersion)
	if err == nil {
		err = version.CheckKubernetes(talos, kubernetes)
	}

	if err != nil {
		return machineError(r.in, "spec.version", err)
	}

	if r.talosVersion() == "" {
		return nil
	}

	if err = version.CheckContract(r.in.Contract, talos); err != nil {
		return renderError(r.settings.source, "version", err)
	}

	return nil
}

// talos returns the Talos version to validate for. It defaults to the first release of the config contract.
func (r *render) talos() (version.Talos, error) {
	if r.talosVersion() == "" {
		return r.in.Contract.Talos(), nil
	}

	talos, err := version.ParseAllowedTalos(r.talosVersion(), r.settings.AllowUnknownMinor)
	if err != nil {
		return version.Talos{}, renderError(r.settings.source, "version", err)
	}

	return talos, nil
}
