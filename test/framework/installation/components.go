// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	clusterctlv1 "sigs.k8s.io/cluster-api/cmd/clusterctl/api/v1alpha3"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/management"
	"github.com/maesh-dev/ichor/internal/tools/release"
	"github.com/maesh-dev/ichor/test/framework/harness"
)

// Provider is one of Ichor's providers.
type Provider struct {
	// Directory is the path of the provider's manifests in the repository.
	Directory string

	// Namespace and Account identify the manager's ServiceAccount in the manifests.
	Namespace, Account string

	newManager constructor
}

// The providers of the repository.
var (
	Bootstrap = Provider{
		Directory: "config/bootstrap", Namespace: "ichor-bootstrap-system", Account: "ichor-bootstrap-manager", newManager: newBootstrapManager,
	}
	ControlPlane = Provider{
		Directory: "config/controlplane", Namespace: "ichor-controlplane-system", Account: "ichor-controlplane-manager", newManager: newControlPlaneManager,
	}
	Infrastructure = Provider{
		Directory: "config/infrastructure", Namespace: "ichor-infrastructure-system", Account: "ichor-infrastructure-manager", newManager: newInfrastructureManager,
	}
)

// User returns the manager's Kubernetes username.
func (p Provider) User() string { return "system:serviceaccount:" + p.Namespace + ":" + p.Account }

// Groups returns the manager's Kubernetes groups.
func (p Provider) Groups() []string {
	return []string{"system:serviceaccounts", "system:serviceaccounts:" + p.Namespace}
}

// Read builds the provider's components from the repository at root.
func (p Provider) Read(ctx context.Context, root string) (Components, error) {
	components, err := Read(ctx, root, p.Directory)
	components.provider = p

	return components, err
}

// Components holds a provider's manifests, grouped by when they are needed.
type Components struct {
	// The embedded Components hold the provider's manifests. Pass their CRDs in harness.Options, because they must be
	// served before a manager starts.
	management.Components

	// AggregatedRole is a file with the role that lets Cluster API's core manager handle the CRDs: give it to
	// harness.Options as a manifest.
	AggregatedRole string

	// DefaultTiming runs an in-process manager with its default intervals and timeouts, for real machines.
	DefaultTiming bool

	// ExtraEnv overrides the environment variables of a manager that is a process of its own.
	ExtraEnv []string

	// Subcommand selects the manager if that process is the CLI.
	Subcommand []string

	provider Provider
}

// Read builds a provider's components from its manifest directory under root.
func Read(ctx context.Context, root, directory string) (Components, error) {
	manifests, err := release.Kustomize(ctx, root, directory+"/default")
	if err != nil {
		return Components{}, err
	}

	components, err := management.ParseComponents(manifests)

	return Components{Components: components, AggregatedRole: filepath.Join(root, filepath.FromSlash(directory), "rbac", "aggregated_role.yaml")}, err
}

// Build runs kustomize build on a path under root.
func Build(ctx context.Context, root, path string) ([]*unstructured.Unstructured, error) {
	manifests, err := release.Kustomize(ctx, root, path)
	if err != nil {
		return nil, err
	}

	objects, err := management.DecodeYAML(manifests)
	if err != nil {
		return nil, fmt.Errorf("build %s: %w", path, err)
	}

	return objects, nil
}

// Definitions returns the provider's and Cluster API's CRDs, for a management cluster without the core manager.
func (c Components) Definitions(ctx context.Context) ([]*apiextensionsv1.CustomResourceDefinition, error) {
	crds, err := harness.CAPICRDs(ctx)
	if err != nil {
		return nil, err
	}

	for _, crd := range c.CRDs {
		crds = append(crds, crd.DeepCopy())
	}

	return crds, nil
}

// RBACObjects returns only the RBAC objects, ServiceAccounts and Namespaces.
func RBACObjects(objects []*unstructured.Unstructured) []*unstructured.Unstructured {
	return slices.DeleteFunc(slices.Clone(objects), func(object *unstructured.Unstructured) bool {
		kind := object.GroupVersionKind()

		return kind.Group != rbacv1.GroupName && kind.Kind != "Namespace" && kind.Kind != "ServiceAccount"
	})
}

// Env returns the literal environment variables of the manager's container, such as GOMEMLIMIT.
func (c Components) Env() ([]string, error) {
	var env []string

	for _, object := range c.Others {
		if object.GetKind() != "Deployment" {
			continue
		}

		deployment := &appsv1.Deployment{}
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, deployment); err != nil {
			return nil, fmt.Errorf("decode Deployment %s: %w", object.GetName(), err)
		}

		for _, variable := range deployment.Spec.Template.Spec.Containers[0].Env {
			if variable.ValueFrom == nil {
				env = append(env, variable.Name+"="+variable.Value)
			}
		}
	}

	return env, nil
}

// Webhooks returns the admission webhook configurations.
func (c Components) Webhooks() []*unstructured.Unstructured {
	var found []*unstructured.Unstructured

	for _, object := range c.Others {
		if strings.HasSuffix(object.GetKind(), "WebhookConfiguration") {
			found = append(found, object.DeepCopy())
		}
	}

	return found
}

// LabelCRDs labels every CRD so that `clusterctl move` discovers it, as clusterctl does when it installs a provider.
func LabelCRDs(ctx context.Context, c client.Client) error {
	crds := &apiextensionsv1.CustomResourceDefinitionList{}
	if err := c.List(ctx, crds); err != nil {
		return fmt.Errorf("list CRDs: %w", err)
	}

	for i := range crds.Items {
		crd := &crds.Items[i]
		before := crd.DeepCopy()
		metav1.SetMetaDataLabel(&crd.ObjectMeta, clusterctlv1.ClusterctlLabel, "")

		if err := c.Patch(ctx, crd, client.MergeFrom(before)); err != nil {
			return fmt.Errorf("label CRD %s: %w", crd.Name, err)
		}
	}

	return nil
}
