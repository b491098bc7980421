// SPDX-License-Identifier: Apache-2.0

package fleet

import (
	"context"
	"fmt"
	"slices"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/controller/inputs"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// Inputs returns a copy of the set with the Secrets and ConfigMaps that the configs of a Cluster, and more patches, may
// need. It waits for them until ctx is done, and omits those that it cannot read.
func (l *Live) Inputs(ctx context.Context, objects *Objects, cluster *clusterv1.Cluster, more ...*bootstrapv1.TalosConfigPatch) (*manifest.Set, []Notice) {
	var notices []Notice

	set := *objects.Set
	secretNames, configMapNames := referencedInputs(objects, cluster, more)

	set.Secrets = getAll(ctx, l.client, l.secrets, machineconfig.KindSecret, cluster.Namespace, secretNames, &notices)
	set.ConfigMaps = getAll(ctx, l.client, l.configMaps, machineconfig.KindConfigMap, cluster.Namespace, configMapNames, &notices)

	return &set, notices
}

func referencedInputs(objects *Objects, cluster *clusterv1.Cluster, more []*bootstrapv1.TalosConfigPatch) (secretNames, configMapNames []string) {
	secretNames = append(secrets.AuthorityNames(cluster.Name), secrets.BundleName(cluster.Name))

	if config := objects.Set.ClusterConfigOf(cluster); config != nil {
		secretNames = append(secretNames, inputs.ReferencedSecrets(config)...)
	}

	for _, patch := range slices.Concat(objects.Set.TalosConfigPatches, more) {
		if other := patch.Spec.ClusterName; patch.Namespace != cluster.Namespace || (other != "" && other != cluster.Name) {
			continue
		}

		for i := range patch.Spec.Documents {
			for _, reference := range patch.Spec.Documents[i].References() {
				if reference.Source.Kind == machineconfig.KindSecret {
					secretNames = append(secretNames, reference.Source.Name)
				} else {
					configMapNames = append(configMapNames, reference.Source.Name)
				}
			}
		}
	}

	return secretNames, configMapNames
}

// getAll reads the named objects through a cache, and returns those that exist. It appends read problems to notices.
func getAll[S any, T interface {
	*S
	client.Object
}](ctx context.Context, c client.Reader, from *polls[T], kind, namespace string, names []string, notices *[]Notice) []T {
	var objects []T

	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		key := client.ObjectKey{Namespace: namespace, Name: name}

		reading := from.of(fmt.Sprintf("%s %s", kind, key)).get(ctx, func(ctx context.Context) (T, error) {
			object := T(new(S))
			if err := c.Get(ctx, key, object); err != nil {
				return nil, client.IgnoreNotFound(err)
			}

			return object, nil
		})

		*notices = append(*notices, reading.Notices...)

		if reading.Value != nil {
			objects = append(objects, reading.Value)
		}
	}

	return objects
}
