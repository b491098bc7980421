// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"context"
	"encoding/base64"
	"errors"
	"net/url"
	"os"
	"path/filepath"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/maesh-dev/ichor/test/framework/harness"
)

// RegisterExtension applies the shipped ExtensionConfig with the address of the running manager in place of its
// Service, and lets it select a namespace.
func RegisterExtension(ctx context.Context, cluster *harness.ManagementCluster, root, namespace string) error {
	webhooks := &admissionv1.ValidatingWebhookConfiguration{}
	if err := cluster.Client().Get(ctx, client.ObjectKey{Name: "ichor-controlplane-validating-webhook-configuration"}, webhooks); err != nil {
		return err
	}

	served := webhooks.Webhooks[0].ClientConfig
	config := &unstructured.Unstructured{}
	address, addressErr := url.Parse(*served.URL)
	shipped, readErr := os.ReadFile(filepath.Join(root, "config", "extension", "extensionconfig.yaml"))

	if err := errors.Join(addressErr, readErr, yaml.Unmarshal(shipped, &config.Object)); err != nil {
		return err
	}

	config.SetAnnotations(nil)
	config.Object["spec"].(map[string]any)["clientConfig"] = map[string]any{
		"url": "https://" + address.Host, "caBundle": base64.StdEncoding.EncodeToString(served.CABundle),
	}

	unlabeled := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: namespace}}
	labeled := unlabeled.DeepCopy()
	labeled.Labels = map[string]string{"controlplane.ichor.maesh.dev/in-place-updates": "Enabled"}

	return errors.Join(cluster.Apply(ctx, config), cluster.Client().Patch(ctx, labeled, client.MergeFrom(unlabeled)))
}
