// SPDX-License-Identifier: Apache-2.0

package management

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/siderolabs/gen/xslices"
	rbacv1 "k8s.io/api/rbac/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/maesh-dev/ichor/internal/adapter/process"
)

// Components holds the objects of a provider's release manifest, except those of cert-manager.
type Components struct {
	// CRDs have only their storage version, and so need no conversion webhook.
	CRDs []*apiextensionsv1.CustomResourceDefinition

	Others []*unstructured.Unstructured
}

// ReadComponents reads a provider's release manifest.
func ReadComponents(path string) (Components, error) {
	content, err := os.ReadFile(path)
	if err != nil {
		return Components{}, err
	}

	components, err := ParseComponents(content)
	if err != nil {
		return Components{}, fmt.Errorf("%s: %w", path, err)
	}

	return components, nil
}

// ParseComponents parses a provider's release manifest.
func ParseComponents(content []byte) (Components, error) {
	objects, err := DecodeYAML(content)
	if err != nil {
		return Components{}, err
	}

	var components Components

	for _, object := range objects {
		switch {
		case object.GetKind() == "CustomResourceDefinition":
			crd := &apiextensionsv1.CustomResourceDefinition{}
			if err := runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, crd); err != nil {
				return Components{}, fmt.Errorf("CRD %s: %w", object.GetName(), err)
			}

			crd.Spec.Conversion = nil
			crd.Spec.Versions = slices.DeleteFunc(crd.Spec.Versions, func(v apiextensionsv1.CustomResourceDefinitionVersion) bool { return !v.Storage })
			components.CRDs = append(components.CRDs, crd)
		case object.GroupVersionKind().Group != "cert-manager.io":
			components.Others = append(components.Others, object)
		}
	}

	return components, nil
}

// WithoutPods returns the components without the Deployment and the Services, which a manager process does not need.
func (c Components) WithoutPods() Components {
	c.Others = xslices.Filter(c.Others, func(object *unstructured.Unstructured) bool {
		return object.GetKind() != "Deployment" && object.GetKind() != "Service"
	})

	return c
}

// Installation is what a provider's manager needs to start.
type Installation struct {
	// Namespace is that of the manager's ServiceAccount, and Kubeconfig the path of a file that authenticates as it.
	Namespace, Kubeconfig string

	// Webhooks is zero if the provider has none.
	Webhooks WebhookServer
}

// Install applies all components but the CRDs. Its webhooks point to a local port, and fail until the manager runs.
func (c *Cluster) Install(ctx context.Context, components Components) (installation Installation, err error) {
	objects := make([]*unstructured.Unstructured, len(components.Others))

	for i, object := range components.Others {
		objects[i] = object.DeepCopy()

		switch kind := object.GetKind(); {
		case isAggregated(object):
			// An empty list would take the manager's permissions away until they are aggregated again.
			delete(objects[i].Object, "rules")
		case kind == rbacv1.ServiceAccountKind:
			namespace := object.GetNamespace()
			installation.Namespace = namespace
			installation.Kubeconfig, err = c.UserKubeconfig(
				"system:serviceaccount:"+namespace+":"+object.GetName(), "system:serviceaccounts", "system:serviceaccounts:"+namespace)
		case strings.HasSuffix(kind, "WebhookConfiguration") && installation.Webhooks.Port == 0:
			installation.Webhooks, err = c.NewWebhookServer()
		}

		if err != nil {
			return Installation{}, err
		}
	}

	if err := c.PointWebhooks(installation.Webhooks, objects...); err != nil {
		return Installation{}, err
	}

	return installation, c.Apply(ctx, objects...)
}

// Manager is a provider's manager with the flags of Cluster API's own.
type Manager struct {
	// Name is also that of its log file.
	Name string

	Binary
	Installation

	// Grace is the time between SIGTERM and SIGKILL. The default is short, because managers keep their state in the API server.
	Grace time.Duration

	// Ready defaults to a connection to the webhook server, if there is one.
	Ready func(context.Context) error
}

// StartManager starts a manager without health and diagnostics endpoints, and waits until it is ready.
func (c *Cluster) StartManager(ctx context.Context, m Manager) (*process.Process, error) {
	args := []string{"--kubeconfig=" + m.Kubeconfig, "--health-addr=0", "--diagnostics-address=0"}

	if m.Webhooks.Port != 0 {
		args = append(args, "--webhook-port="+strconv.Itoa(m.Webhooks.Port), "--webhook-cert-dir="+m.Webhooks.CertDir)

		if m.Ready == nil {
			m.Ready = c.accepts(Address(m.Webhooks.Port))
		}
	}

	return c.run(ctx, m.program(m.Name, cmp.Or(m.Grace, stopGrace), m.Ready, args))
}

// accepts returns a check that a server of this cluster completes a TLS handshake.
func (c *Cluster) accepts(address string) func(context.Context) error {
	return func(ctx context.Context) error {
		connection, err := (&tls.Dialer{Config: c.ca.clientTLS}).DialContext(ctx, "tcp", address)
		if err != nil {
			return err
		}

		return connection.Close()
	}
}
