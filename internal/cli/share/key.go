// SPDX-License-Identifier: Apache-2.0

package share

import (
	"context"
	"errors"
	"net/http"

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

	"github.com/maesh-dev/ichor/internal/cli/local"
	"github.com/maesh-dev/ichor/internal/cli/statekey"
)

// readKey returns nil if the state directory has no key.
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

// chooseKey settles on a key for the CA that the cluster really has. It leaves none while the cluster has no CA yet.
func (s *Session) chooseKey(ctx context.Context, objects client.Reader) error {
	read := func(name string) (*corev1.Secret, error) {
		stored := &corev1.Secret{}

		return stored, objects.Get(ctx, client.ObjectKey{Namespace: s.Cluster.Namespace, Name: name}, stored)
	}

	stored, err := read(secret.Name(s.Cluster.Name, secret.ClusterCA))
	if err != nil || s.keyChosen && s.key.IsFor(statekey.CAOf(stored)) {
		return client.IgnoreNotFound(err)
	}

	ca, given, path := statekey.CAOf(stored), s.Given, s.State.Path(local.SecretsFile)

	// An earlier run has applied the secrets file, and ended before the cluster had a CA.
	if applied, err := read(statekey.Name(s.Cluster.Name)); err == nil && given == nil && s.key == nil {
		given, _ = statekey.FromSecret(applied) // That run has checked it.
	}

	switch {
	case given.IsFor(ca):
		s.key = given
	case s.key == nil:
		s.key = statekey.New(ca)
		s.deferNotef("%s is the secrets file with which other computers can manage this cluster. Encrypt it, and keep it with the folder", path)
	default:
		s.key = s.key.With(ca)
	}

	if given != nil && !given.IsFor(ca) {
		s.deferNotef("Secret %s in your secrets file is for another Kubernetes CA, and is ignored: replace it with the one in %s", statekey.Name(s.Cluster.Name), path)
	}

	s.keyChosen = true

	return writeKey(s.State, s.key, s.Cluster)
}

// Connect returns an administrator's client for the Secrets and Nodes of a cluster. Each request has its own connection, because the
// endpoint may move to another node.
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
