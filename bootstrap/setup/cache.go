// SPDX-License-Identifier: Apache-2.0

package setup

import (
	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/launch"
)

// cached returns the per-kind cache options. Only cluster Secrets are cached with their values.
func cached() map[client.Object]cache.ByObject {
	slim := slimmer{launch.NewSlimmer()}

	return map[client.Object]cache.ByObject{
		&corev1.Secret{}:           dataSecrets(),
		&clusterv1.Machine{}:       {Transform: slim.machine},
		&bootstrapv1.TalosConfig{}: {Transform: slim.talosConfig},
		// Every render lists all patches of a namespace. Nothing changes them, so they need not be copied each time.
		&bootstrapv1.TalosConfigPatch{}: {UnsafeDisableDeepCopy: new(true)},
	}
}

// dataSecrets returns the cache options for Secrets, most of which are bootstrap data. It interns the inputs and
// contract annotations, which are the same across a pool.
func dataSecrets() cache.ByObject {
	return launch.Secrets(launch.IsClusterSecret, bootstrapv1.RenderedInputsAnnotation, bootstrapv1.ConfigContractAnnotation)
}
