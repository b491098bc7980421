// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"fmt"
	"slices"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	machineconfigv1alpha1 "github.com/maesh-dev/ichor/api/machineconfig/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// etcd37 is the first Talos minor with etcd 3.7, which removed some flags.
const etcd37 = 14

// listTimeout is the timeout for best-effort reads of other objects.
const listTimeout = 2 * time.Second

// NeedsLaterEtcd reports whether a Talos version or config contract implies etcd 3.7. An empty or invalid one does not.
func NeedsLaterEtcd(talosOrContract string) bool {
	if talos, err := version.ParseTalos(talosOrContract); err == nil {
		return talos.Contract().AtLeast(etcd37)
	}

	contract, err := version.ParseContract(talosOrContract)

	return err == nil && contract.AtLeast(etcd37)
}

// GoneEtcdFlags warns that field selects a Talos version with etcd 3.7 while patches set flags that prevent it from
// starting. It only warns, because the patches can be fixed later and affected machines get no config until then.
// Errors listing the patches are ignored.
func GoneEtcdFlags(ctx context.Context, reader client.Reader, namespace, field string, applies func(*bootstrapv1.TalosConfigPatch) bool) []string {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()

	patches := &bootstrapv1.TalosConfigPatchList{}
	if err := reader.List(ctx, patches, client.InNamespace(namespace)); err != nil {
		return nil
	}

	var warnings []string

	for i := range patches.Items {
		patch := &patches.Items[i]
		if !maySetEtcdFlags(patch) || !applies(patch) {
			continue
		}

		for _, sentence := range machineconfig.ParsePatch(patch).GoneFlags() {
			warnings = append(warnings, fmt.Sprintf("%s: control-plane configs will fail to render after this change because of %s", field, sentence))
		}
	}

	slices.Sort(warnings)

	return warnings
}

// maySetEtcdFlags reports whether a patch has the only document kind that can set them, to avoid parsing the others.
func maySetEtcdFlags(patch *bootstrapv1.TalosConfigPatch) bool {
	return slices.ContainsFunc(patch.Spec.Documents, func(document machineconfigv1alpha1.Document) bool {
		return document.Kind == machineconfigv1alpha1.KindConfig
	})
}
