// SPDX-License-Identifier: Apache-2.0

package management

import (
	"fmt"
	"regexp"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

func (c *Cluster) connect() (err error) {
	if c.admin, err = c.UserConfig("admin", "system:masters"); err != nil {
		return err
	}
	if err := WriteKubeconfig(c.KubeconfigPath(), c.admin, ""); err != nil {
		return err
	}
	c.client, err = client.New(c.admin, client.Options{Scheme: NewScheme()})
	return err
}

// Config returns a copy of the admin REST config, which has no client-side rate limit.
func (c *Cluster) Config() *rest.Config {
	return rest.CopyConfig(c.admin)
}

// Client returns an uncached admin client for the kinds of NewScheme and for unstructured objects.
func (c *Cluster) Client() client.Client {
	return c.client
}

// KubeconfigPath returns the path of the admin kubeconfig, for kubectl and other binaries.
func (c *Cluster) KubeconfigPath() string {
	return c.path("kubeconfig")
}

// UserConfig returns a REST config that authenticates as another user, with only that user's permissions. A
// ServiceAccount's user is system:serviceaccount:NAMESPACE:NAME, in the groups system:serviceaccounts and
// system:serviceaccounts:NAMESPACE.
func (c *Cluster) UserConfig(user string, groups ...string) (*rest.Config, error) {
	if c.options.Existing != nil {
		config := rest.CopyConfig(c.options.Existing)
		config.Impersonate = rest.ImpersonationConfig{UserName: user, Groups: groups}
		return config, nil
	}
	pair, err := c.ca.client(user, groups)
	if err != nil {
		return nil, fmt.Errorf("user %s: %w", user, err)
	}
	return &rest.Config{
		Host: c.serverURL,
		// No client-side rate limit, unless a manager sets its own.
		QPS: -1,
		TLSClientConfig: rest.TLSClientConfig{
			CAData:   c.ca.pem(),
			CertData: pair.certificate,
			KeyData:  pair.key,
		},
	}, nil
}

// UserKubeconfig writes a kubeconfig for UserConfig into the cluster's directory and returns its path.
func (c *Cluster) UserKubeconfig(user string, groups ...string) (string, error) {
	config, err := c.UserConfig(user, groups...)
	if err != nil {
		return "", err
	}
	name := regexp.MustCompile(`[^a-zA-Z0-9]+`).ReplaceAllString(user, "-")
	path := c.path(name + ".kubeconfig")
	if err := WriteKubeconfig(path, config, ""); err != nil {
		return "", fmt.Errorf("user %s: %w", user, err)
	}
	return path, nil
}

// WriteKubeconfig writes a kubeconfig with a client certificate and a default namespace, which may be empty.
func WriteKubeconfig(path string, config *rest.Config, namespace string) error {
	const name = "management"
	kubeconfig := clientcmdapi.NewConfig()
	kubeconfig.Clusters[name] = &clientcmdapi.Cluster{
		Server:                   config.Host,
		CertificateAuthorityData: config.CAData,
	}
	kubeconfig.AuthInfos[name] = &clientcmdapi.AuthInfo{
		ClientCertificateData: config.CertData,
		ClientKeyData:         config.KeyData,
		Impersonate:           config.Impersonate.UserName,
		ImpersonateGroups:     config.Impersonate.Groups,
	}
	kubeconfig.Contexts[name] = &clientcmdapi.Context{Cluster: name, AuthInfo: name, Namespace: namespace}
	kubeconfig.CurrentContext = name
	return clientcmd.WriteToFile(*kubeconfig, path)
}
