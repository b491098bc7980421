// SPDX-License-Identifier: Apache-2.0

package inputs

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// Lookup returns the data of a Secret or ConfigMap, and whether it exists.
type Lookup func(machineconfig.ObjectKey) (machineconfig.Object, bool, error)

// Resolve looks up the referenced objects and returns the render input, to which the caller adds the secrets bundle and
// contract. A missing Secret or key is a machineconfig.Error if the TalosClusterConfig references it. The render
// reports those that patches reference.
func (o Observed) Resolve(lookup Lookup) (machineconfig.Input, error) {
	in := o.input()

	var err error
	if in.Credentials, err = lookup.Credentials(o.ClusterConfig); err != nil {
		return in, err
	}

	if o.complete != nil {
		lookup = o.complete(lookup)
	}

	objects := map[machineconfig.ObjectKey]machineconfig.Object{}

	for _, key := range machineconfig.ReferencedObjects(in) {
		object, exists, err := lookup(key)
		if err != nil {
			return in, err
		}

		if exists {
			objects[key] = object
		}
	}

	in.References = machineconfig.NewReferences(objects)

	return in, nil
}

// Credentials looks up the Secrets that the TalosClusterConfig, which may be nil, refers to.
func (lookup Lookup) Credentials(config *bootstrapv1.TalosClusterConfig) (machineconfig.Credentials, error) {
	values := map[string]machineconfig.Object{}

	for _, name := range machineconfig.SecretNames(config) {
		object, exists, err := lookup(machineconfig.ObjectKey{Kind: machineconfig.KindSecret, Name: name})
		if err != nil {
			return machineconfig.Credentials{}, err
		}

		if exists {
			values[name] = object
		}
	}

	return machineconfig.ResolveCredentials(config, values)
}

// Live returns a Lookup that reads each Secret and ConfigMap of a namespace at most once, so all renders that share it
// see the same values. Discard it after the reconcile: the values of user Secrets must not be cached.
func (r *Reader) Live(ctx context.Context, namespace string) Lookup {
	// Errors are kept too, so that a failed read is not retried for each machine.
	objects := map[machineconfig.ObjectKey]machineconfig.Object{}
	errs := map[machineconfig.ObjectKey]error{}

	return func(key machineconfig.ObjectKey) (machineconfig.Object, bool, error) {
		if _, read := objects[key]; !read {
			objects[key], errs[key] = r.get(ctx, namespace, key)
		}

		if err := client.IgnoreNotFound(errs[key]); err != nil {
			return machineconfig.Object{}, false, &secrets.ReadError{Object: key.Kind + " " + key.Name, Err: err}
		}

		return objects[key], errs[key] == nil, nil
	}
}

// SecretValues returns the values of all Secrets that the settings of a namespace refer to, so that a quoted log can be masked.
func (r *Reader) SecretValues(ctx context.Context, namespace string) ([]string, error) {
	_, referenced, err := r.Revision(ctx, namespace)
	if err != nil {
		return nil, err
	}

	lookup := r.Live(ctx, namespace)
	objects := map[machineconfig.ObjectKey]machineconfig.Object{}

	for _, key := range referenced {
		if key.Kind != machineconfig.KindSecret {
			continue
		}

		if objects[key], _, err = lookup(key); err != nil {
			return nil, err
		}
	}

	return machineconfig.NewReferences(objects).SecretValues(), nil
}

func (r *Reader) get(ctx context.Context, namespace string, object machineconfig.ObjectKey) (machineconfig.Object, error) {
	key := client.ObjectKey{Namespace: namespace, Name: object.Name}

	if object.Kind == machineconfig.KindSecret {
		secret := &corev1.Secret{}
		err := r.live.Get(ctx, key, secret)

		return machineconfig.SecretObject(secret), err
	}

	configMap := &corev1.ConfigMap{}
	err := r.live.Get(ctx, key, configMap)

	return machineconfig.ConfigMapObject(configMap), err
}

// ReferencedSecrets are the names of all Secrets that a TalosClusterConfig refers to: those that a config is rendered
// with, and the one that the cluster's bundle is copied from.
func ReferencedSecrets(config *bootstrapv1.TalosClusterConfig) []string {
	names := machineconfig.SecretNames(config)

	if config.Spec.SecretsRef != nil {
		names = append(names, config.Spec.SecretsRef.Name)
	}

	return names
}
