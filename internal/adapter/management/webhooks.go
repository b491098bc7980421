// SPDX-License-Identifier: Apache-2.0

package management

import (
	"encoding/base64"
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// WebhookServer holds a manager's --webhook-port and --webhook-cert-dir.
type WebhookServer struct {
	Port int

	// CertDir has a certificate for the loopback address in tls.crt, its key in tls.key, and the CA in CAFile.
	CertDir string
}

// URL returns the server's base URL.
func (s WebhookServer) URL() string { return "https://" + Address(s.Port) }

// NewWebhookServer selects a port and a certificate for a manager in any process.
func (c *Cluster) NewWebhookServer() (WebhookServer, error) {
	port, err := c.options.FreePort()

	return WebhookServer{Port: port, CertDir: c.options.Dir}, err
}

// PointWebhooks redirects the Service webhooks among the objects to the same path on the server, because Services are
// unreachable without a pod network. Other objects are unchanged.
func (c *Cluster) PointWebhooks(server WebhookServer, objects ...*unstructured.Unstructured) error {
	for _, object := range objects {
		if !strings.HasSuffix(object.GetKind(), "WebhookConfiguration") {
			continue
		}

		webhooks, _ := object.Object["webhooks"].([]any)

		for i := range webhooks {
			webhook, _ := webhooks[i].(map[string]any)

			path, found, _ := unstructured.NestedString(webhook, "clientConfig", "service", "path")
			if !found {
				return fmt.Errorf("%s %s: webhooks[%d] has no clientConfig.service.path", object.GetKind(), object.GetName(), i)
			}

			webhook["clientConfig"] = map[string]any{"url": server.URL() + path, "caBundle": base64.StdEncoding.EncodeToString(c.CA())}
		}
	}

	return nil
}
