// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"context"
	"fmt"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"sigs.k8s.io/cluster-api/util/test/builder"
	"sigs.k8s.io/controller-runtime/pkg/envtest"

	"github.com/maesh-dev/ichor/internal/adapter/management"
	"github.com/maesh-dev/ichor/test/tools"
)

// InfrastructureCRDs returns Cluster API's fake infrastructure kinds: GenericInfrastructureCluster,
// GenericInfrastructureMachine and their templates, in infrastructure.cluster.x-k8s.io. They have the contract label,
// accept any fields, and have no controller, so a test acts as the provider by writing their status.
func InfrastructureCRDs() []*apiextensionsv1.CustomResourceDefinition {
	return []*apiextensionsv1.CustomResourceDefinition{
		builder.GenericInfrastructureClusterCRD.DeepCopy(),
		builder.GenericInfrastructureClusterTemplateCRD.DeepCopy(),
		builder.GenericInfrastructureMachineCRD.DeepCopy(),
		builder.GenericInfrastructureMachineTemplateCRD.DeepCopy(),
	}
}

// ReadCRDs reads the CRDs in YAML files and directories.
func ReadCRDs(paths ...string) ([]*apiextensionsv1.CustomResourceDefinition, error) {
	options := envtest.CRDInstallOptions{Paths: paths, ErrorIfPathMissing: true}
	if err := envtest.ReadCRDFiles(&options); err != nil {
		return nil, fmt.Errorf("read CRDs: %w", err)
	}
	return options.CRDs, nil
}

// CAPICRDs returns Cluster API's core CRDs, for a cluster without the core manager. They are built if they are not cached.
func CAPICRDs(ctx context.Context) ([]*apiextensionsv1.CustomResourceDefinition, error) {
	path, err := tools.Path(ctx, tools.CAPICoreComponents)
	if err != nil {
		return nil, err
	}
	components, err := management.ReadComponents(path)
	return components.CRDs, err
}
