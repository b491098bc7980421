// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"fmt"
	"io"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// extensionService is the Service of the control-plane manager, which serves the runtime extension.
const extensionService = "ichor-controlplane-webhook-service"

// unregisterExtension deletes the ExtensionConfigs that point to Ichor. Cluster API's core manager does not start while one is unreachable.
func (u *uninstallHooks) unregisterExtension(ctx context.Context, c client.Client, out io.Writer) error {
	list := &unstructured.UnstructuredList{}
	list.SetAPIVersion("runtime.cluster.x-k8s.io/v1beta2")
	list.SetKind("ExtensionConfigList")

	if err := c.List(ctx, list); err != nil && !meta.IsNoMatchError(err) {
		return fmt.Errorf("list ExtensionConfigs in the management cluster: %w", err)
	}

	for i := range list.Items {
		config, verb := &list.Items[i], "would delete"
		if service, _, _ := unstructured.NestedString(config.Object, "spec", "clientConfig", "service", "name"); service != extensionService {
			continue
		}

		if !u.dryRun {
			if err := c.Delete(ctx, config); client.IgnoreNotFound(err) != nil {
				return fmt.Errorf("delete ExtensionConfig %s: %w", config.GetName(), err)
			}

			verb = "deleted"
		}

		if _, err := fmt.Fprintf(out, "ExtensionConfig %s: %s\n", config.GetName(), verb); err != nil {
			return err
		}
	}

	return nil
}
