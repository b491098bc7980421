// SPDX-License-Identifier: Apache-2.0

// Package restconfig is the only loader of workload clusters' kubeconfigs. Whoever can write Secrets in a namespace
// controls its kubeconfigs, so none may make a manager or the CLI run a command or send out a local file.
package restconfig

import (
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
	"sigs.k8s.io/cluster-api/util/kubeconfig"
	"sigs.k8s.io/cluster-api/util/secret"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/bounded"
	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
)

// ErrInvalid means that a kubeconfig has to be corrected. The error never quotes its content.
var ErrInvalid = errors.New("invalid kubeconfig")

// Read loads the kubeconfig Secret of a cluster.
func Read(ctx context.Context, reader client.Reader, cluster client.ObjectKey) (*rest.Config, error) {
	content, err := kubeconfig.FromSecret(ctx, reader, cluster)
	if err != nil {
		return nil, fmt.Errorf("kubeconfig of cluster %s: %w", cluster.Name, err)
	}

	return load(secret.Name(cluster.Name, secret.Kubeconfig), content)
}

// Parse reads a kubeconfig without using it. The error may quote it.
func Parse(content []byte) (*clientcmdapi.Config, error) {
	if err := new(yamlsyntax.AliasBudget).Spend(content); err != nil {
		return nil, err
	}

	return clientcmd.Load(content)
}

func load(name string, content []byte) (*rest.Config, error) {
	unreadable := fmt.Errorf("%w in Secret %s: it cannot be read", ErrInvalid, name)

	parsed, err := Parse(content)
	if err != nil {
		return nil, unreadable
	}

	if field := externalField(parsed); field != "" {
		return nil, fmt.Errorf("%w in Secret %s: %s is not allowed; embed the certificates and the key or token", ErrInvalid, name, field)
	}

	config, err := clientcmd.NewNonInteractiveClientConfig(*parsed, "", &clientcmd.ConfigOverrides{}, nil).ClientConfig()
	if err != nil {
		return nil, unreadable
	}

	config.Wrap(bounded.Transport)

	return config, nil
}

// externalField names a field that refers to something outside the kubeconfig, or returns "".
func externalField(config *clientcmdapi.Config) string {
	for _, cluster := range config.Clusters {
		if cluster.CertificateAuthority != "" {
			return "clusters[].cluster.certificate-authority"
		}
	}

	for _, user := range config.AuthInfos {
		switch {
		case user.Exec != nil:
			return "users[].user.exec"
		case user.AuthProvider != nil:
			return "users[].user.auth-provider"
		case user.TokenFile != "":
			return "users[].user.tokenFile"
		case user.ClientCertificate != "":
			return "users[].user.client-certificate"
		case user.ClientKey != "":
			return "users[].user.client-key"
		}
	}

	return ""
}

// Secrets is the SecretClient for Cluster API's ClusterCache, which parses kubeconfigs itself and follows their file paths.
type Secrets struct{ client.Reader }

// Get fails for a Secret that Read would reject.
func (s Secrets) Get(ctx context.Context, key client.ObjectKey, object client.Object, options ...client.GetOption) error {
	if err := s.Reader.Get(ctx, key, object, options...); err != nil {
		return err
	}

	if found, isSecret := object.(*corev1.Secret); isSecret {
		_, err := load(key.Name, found.Data[secret.KubeconfigDataName])

		return err
	}

	return nil
}
