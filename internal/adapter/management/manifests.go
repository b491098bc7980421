// SPDX-License-Identifier: Apache-2.0

package management

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/apimachinery/pkg/util/yaml"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"
)

const fieldOwner = client.FieldOwner("ichor-management")

// NewScheme returns a new scheme with Kubernetes' own kinds, CustomResourceDefinition and Cluster API's core kinds.
func NewScheme() *runtime.Scheme {
	scheme := runtime.NewScheme()
	utilruntime.Must(clientgoscheme.AddToScheme(scheme))
	utilruntime.Must(apiextensionsv1.AddToScheme(scheme))
	utilruntime.Must(clusterv1.AddToScheme(scheme))
	return scheme
}

// InstallCRDs creates or updates CRDs and waits until the API server serves them.
func (c *Cluster) InstallCRDs(ctx context.Context, crds ...*apiextensionsv1.CustomResourceDefinition) error {
	if len(crds) == 0 {
		return nil
	}
	options := envtest.CRDInstallOptions{
		CRDs:   crds,
		Scheme: c.client.Scheme(),
		// CRDs are published sequentially, and slowly on a busy host.
		MaxTime:      time.Minute,
		PollInterval: 50 * time.Millisecond,
	}
	if deadline, ok := ctx.Deadline(); ok {
		options.MaxTime = min(options.MaxTime, time.Until(deadline))
	}
	if _, err := envtest.InstallCRDs(c.Config(), options); err != nil {
		return fmt.Errorf("install CRDs: %w", err)
	}
	return nil
}

// ApplyFiles applies every object in YAML files, in their order, with server-side apply.
func (c *Cluster) ApplyFiles(ctx context.Context, paths ...string) error {
	for _, path := range paths {
		content, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		objects, err := DecodeYAML(content)
		if err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
		if err := c.Apply(ctx, objects...); err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
	}
	return nil
}

// Apply applies objects in order with server-side apply, and waits until the RBAC permissions that they grant are effective.
func (c *Cluster) Apply(ctx context.Context, objects ...*unstructured.Unstructured) error {
	for _, object := range objects {
		configuration := client.ApplyConfigurationFromUnstructured(object)
		if err := c.client.Apply(ctx, configuration, fieldOwner, client.ForceOwnership); err != nil {
			return fmt.Errorf("apply %s %s: %w", object.GetKind(), client.ObjectKeyFromObject(object), err)
		}
	}
	return c.awaitBindings(ctx, objects)
}

// DecodeYAML reads the non-empty documents of a YAML stream.
func DecodeYAML(content []byte) ([]*unstructured.Unstructured, error) {
	var objects []*unstructured.Unstructured
	decoder := yaml.NewYAMLOrJSONDecoder(bytes.NewReader(content), 4096)
	for i := 0; ; i++ {
		object := &unstructured.Unstructured{}
		err := decoder.Decode(&object.Object)
		switch {
		case errors.Is(err, io.EOF):
			return objects, nil
		case err != nil:
			return nil, fmt.Errorf("document %d: %w", i, err)
		case len(object.Object) > 0:
			objects = append(objects, object)
		}
	}
}
