// SPDX-License-Identifier: Apache-2.0

package share

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/client-go/rest"
	kubeadmbootstrapv1 "sigs.k8s.io/cluster-api/api/bootstrap/kubeadm/v1beta2"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/certs"
	"sigs.k8s.io/cluster-api/util/kubeconfig"
	"sigs.k8s.io/cluster-api/util/secret"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/cli/upstate/local"
	"github.com/maesh-dev/ichor/internal/cli/upstate/share/statekey"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// readKey returns the key from the state directory's secrets file, or nil if that does not exist.
func readKey(state *local.State) (key *statekey.Key, err error) {
	err = readFile(state, local.SecretsFile, func(content []byte) error {
		stored := &corev1.Secret{}
		if err := yaml.Unmarshal(content, stored); err != nil {
			return err
		}

		key, err = statekey.FromSecret(stored)

		return err
	})

	return key, err
}

func writeKey(state *local.State, key *statekey.Key, cluster *clusterv1.Cluster) error {
	content, err := yaml.Marshal(key.Secret(cluster.Namespace, cluster.Name))
	if err != nil {
		return err
	}

	return state.Write(local.SecretsFile, content)
}

func (s *Session) readSecret(ctx context.Context, objects client.Reader, name string) (*corev1.Secret, error) {
	stored := &corev1.Secret{}

	return stored, objects.Get(ctx, client.ObjectKey{Namespace: s.Cluster.Namespace, Name: name}, stored)
}

// readCA returns the issuing Kubernetes CA. In a rotation, the bundle has the new CA before Secret <cluster>-ca does.
func (s *Session) readCA(ctx context.Context, objects client.Reader) (statekey.CA, secrets.Rotation, error) {
	if bundle, rotation, err := analysis.ReadBundle(ctx, objects, s.Cluster); err == nil && rotation.KubernetesRequest != "" {
		return *bundle.Certs.K8s, rotation, nil
	}

	stored, err := s.readSecret(ctx, objects, secret.Name(s.Cluster.Name, secret.ClusterCA))

	return statekey.CAOf(stored), secrets.Rotation{}, err
}

// chooseKey selects the key that encrypts the shared state, for the cluster's current Kubernetes CA, and saves it in
// the state directory. While the cluster has no CA, it selects none.
func (s *Session) chooseKey(ctx context.Context, objects client.Reader) error {
	ca, rotation, err := s.readCA(ctx, objects)
	if err != nil {
		return client.IgnoreNotFound(err)
	}

	// While some API servers still have the old CA, the next run needs both certificates too.
	s.access = statekey.CA{Crt: rotation.TrustedKubernetesCAs(ca.Crt), Key: ca.Key}
	if s.keyChosen && s.key.IsFor(s.access) {
		return nil
	}

	given := s.Given
	path := s.State.Path(local.SecretsFile)

	// Without a key, use the stored one: an earlier run may have applied the secrets file before the cluster had a CA.
	if applied, err := s.readSecret(ctx, objects, statekey.Name(s.Cluster.Name)); err == nil && given == nil && s.key == nil {
		given, _ = statekey.FromSecret(applied) // That run has checked it.
	}

	rotatedSince := given != nil && rotation.HasReplaced(secrets.Fingerprints(given.CA.Crt))
	current := given.IsFor(ca) || given.IsFor(s.access)

	switch {
	case rotatedSince, current && rotation.Rotates(secrets.KubernetesCA):
		s.key = cmp.Or(s.key, given) // The file is being revoked, and must not bring its key back.
	case current:
		s.key = given
	case given != nil:
		s.deferNotef("Secret %s in your secrets file is for another Kubernetes CA, and is ignored: replace it with the one in %s", statekey.Name(s.Cluster.Name), path)
	}

	if s.key == nil {
		s.key = statekey.New(ca)
		s.deferNotef("%s is the secrets file with which other computers can manage this cluster. Encrypt it, and keep it with the folder", path)
	}

	s.followRotation(ca, rotation, rotatedSince)
	s.key = s.key.With(s.access)
	s.keyChosen = true

	return writeKey(s.State, s.key, s.Cluster)
}

// followRotation replaces the key during or after a rotation of the Kubernetes CA, so that the old secrets file opens
// no state that holds the new CA. It tells the user to replace that file.
func (s *Session) followRotation(ca statekey.CA, rotation secrets.Rotation, givenIsOlder bool) {
	if rotation.KubernetesRequest == "" {
		return
	}

	newest := ca.Key
	if rotation.Rotates(secrets.KubernetesCA) && len(rotation.NewKey) > 0 {
		newest = rotation.NewKey
	}

	outdated := givenIsOlder || rotation.Rotates(secrets.KubernetesCA) || rotation.HasReplaced(secrets.Fingerprints(s.key.CA.Crt))
	name := statekey.Name(s.Cluster.Name)
	path := s.State.Path(local.SecretsFile)

	if s.key = s.key.After(newest, time.Now()); len(rotation.AcceptedFor(secrets.KubernetesCA)) > 0 {
		s.deferNotef("A rotation of the Kubernetes CA revokes the secrets file as it starts. Until you replace that, only %s opens the cluster's state", path)
	} else if outdated {
		s.deferNotef("The Kubernetes CA has been rotated: replace Secret %s in your secrets file with the one in %s, and give that file to "+
			"your colleagues and to CI. Encrypt it with sops before you commit it", name, path)
	}
}

// Connect returns an administrator's client for the Secrets and Nodes of a cluster. Each request has its own
// connection, because the endpoint may move to another node.
func Connect(cluster *clusterv1.Cluster, ca statekey.CA) (client.Client, error) {
	certificate, certificateErr := certs.DecodeCertPEM(ca.Crt)
	key, keyErr := certs.DecodePrivateKeyPEM(ca.Key)

	if certificateErr != nil || keyErr != nil || certificate == nil {
		return nil, errors.New("the Kubernetes CA is invalid") // The errors may quote it.
	}

	config := &rest.Config{Host: "https://" + cluster.Spec.ControlPlaneEndpoint.String(), QPS: -1, UserAgent: "ichor-up"}

	issued, err := kubeconfig.New(cluster.Name, config.Host, certificate, key, kubeconfig.KeyEncryptionAlgorithm(kubeadmbootstrapv1.EncryptionAlgorithmECDSAP256))
	if err != nil {
		return nil, err
	}

	user := issued.AuthInfos[issued.Contexts[issued.CurrentContext].AuthInfo]

	tlsConfig, err := rest.TLSConfigFor(&rest.Config{TLSClientConfig: rest.TLSClientConfig{CAData: ca.Crt, CertData: user.ClientCertificateData, KeyData: user.ClientKeyData}})
	if err != nil {
		return nil, err
	}

	config.Transport = &http.Transport{TLSClientConfig: tlsConfig, DisableKeepAlives: true, Proxy: http.ProxyFromEnvironment}

	// Discovery would ignore the deadline of a request.
	mapper := meta.NewDefaultRESTMapper(nil)
	mapper.Add(corev1.SchemeGroupVersion.WithKind("Secret"), meta.RESTScopeNamespace)
	mapper.Add(corev1.SchemeGroupVersion.WithKind("Node"), meta.RESTScopeRoot)

	return client.New(config, client.Options{Mapper: mapper})
}
