// SPDX-License-Identifier: Apache-2.0

package talossim_test

import (
	"crypto/tls"
	stdx509 "crypto/x509"
	"net"
	"net/http"
	"time"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/crypto/x509"
	"github.com/siderolabs/talos/pkg/machinery/role"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"

	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// extraName is a configured extra SAN in the API servers' certificates.
const (
	extraName  = "api.example.com"
	extraPatch = "apiVersion: v1alpha1\nkind: KubeAPIServerConfig\ncertExtraSANs: [" + extraName + "]\n"
)

// ask sends a request to a node's API server, and verifies that the server's certificate is valid for the extra SAN extraName.
func (l *liveCluster) ask(n *talossim.Node, path string, headers map[string]string, certificates ...tls.Certificate) int {
	roots := stdx509.NewCertPool()
	l.Expect(roots.AppendCertsFromPEM(l.cluster.Bundle().Certs.K8s.Crt)).To(BeTrue())
	request, err := http.NewRequestWithContext(l.ctx, http.MethodGet, "https://"+net.JoinHostPort(n.Address(), "6443")+path, nil)
	l.Expect(err).NotTo(HaveOccurred())
	for name, value := range headers {
		request.Header.Set(name, value)
	}
	transport := &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{
		RootCAs: roots, ServerName: extraName, Certificates: certificates, MinVersion: tls.VersionTLS13,
	}}
	response, err := (&http.Client{Transport: transport}).Do(request)
	l.Expect(err).NotTo(HaveOccurred())
	l.Expect(response.Body.Close()).To(Succeed())
	return response.StatusCode
}

// checkFrontProxy checks that an API server trusts identity headers only with the aggregator's certificate.
func (l *liveCluster) checkFrontProxy(n *talossim.Node) {
	authority, err := x509.NewCertificateAuthorityFromCertificateAndKey(l.cluster.Bundle().Certs.K8sAggregator)
	l.Expect(err).NotTo(HaveOccurred())
	pair, err := x509.NewKeyPair(authority, x509.CommonName("front-proxy-client"), x509.NotBefore(time.Now().Add(-time.Minute)),
		x509.KeyUsage(stdx509.KeyUsageDigitalSignature), x509.ExtKeyUsage([]stdx509.ExtKeyUsage{stdx509.ExtKeyUsageClientAuth}))
	l.Expect(err).NotTo(HaveOccurred())
	headers := map[string]string{"X-Remote-User": "somebody", "X-Remote-Group": "system:masters"}
	l.Expect(l.ask(n, "/api/v1/nodes", headers, *pair.Certificate)).To(Equal(http.StatusOK))
	l.Expect(l.ask(n, "/api/v1/nodes", headers)).To(Or(Equal(http.StatusUnauthorized), Equal(http.StatusForbidden)))
}

// storedName is the name of the Secret and the ConfigMap that checkEncryption creates.
const storedName = "encrypted-at-rest"

// checkEncryption checks that etcd holds a Secret, but not its plaintext. It returns the snapshot.
func (l *liveCluster) checkEncryption() string {
	const value = "nobody reads this in a snapshot"
	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: storedName}, Data: map[string][]byte{"key": []byte(value)}}
	l.Eventually(func() error {
		_, err := l.kubernetes.Secrets(metav1.NamespaceDefault).Create(l.ctx, secret, metav1.CreateOptions{})
		return created(err)
	}, fullWait, "200ms").Should(Succeed())
	config := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: storedName}, Data: map[string]string{"key": "everybody reads this"}}
	l.Eventually(func() error {
		_, err := l.kubernetes.ConfigMaps(metav1.NamespaceDefault).Create(l.ctx, config, metav1.CreateOptions{})
		return created(err)
	}, fullWait, "200ms").Should(Succeed())
	var stored string
	l.Eventually(func() string {
		stored = snapshot(l.subject, l.as(role.EtcdBackup))
		return stored
	}, fullWait, "200ms").Should(ContainSubstring("everybody reads this"), "a member may be behind the one that has just been written to")
	l.Expect(stored).To(And(ContainSubstring("/registry/secrets/default/"+storedName), ContainSubstring("k8s:enc:")))
	l.Expect(stored).NotTo(ContainSubstring(value))

	return stored
}

// created treats AlreadyExists as success, because the response to an earlier attempt may have been lost.
func created(err error) error {
	if apierrors.IsAlreadyExists(err) {
		return nil
	}
	return err
}

// direct returns admin access to one API server.
func (l *liveCluster) direct(n *talossim.Node) *rest.Config {
	config := rest.CopyConfig(l.admin)
	config.Host = "https://" + net.JoinHostPort(n.Address(), "6443")
	return config
}

// checkNodeRestriction checks that a kubelet can change only its own Node.
func (l *liveCluster) checkNodeRestriction(server *talossim.Node, own, other string) {
	kubelet := l.direct(server)
	kubelet.Impersonate = rest.ImpersonationConfig{UserName: "system:node:" + own, Groups: []string{"system:nodes", "system:authenticated"}}
	c, err := coreclient.NewForConfig(kubelet)
	l.Expect(err).NotTo(HaveOccurred())
	annotate := func(node string) error {
		_, err := c.Nodes().Patch(l.ctx, node, "application/merge-patch+json", []byte(`{"metadata":{"annotations":{"example.com/seen":"yes"}}}`), metav1.PatchOptions{})
		return err
	}
	l.Eventually(func() error { return annotate(own) }, fullWait, "200ms").Should(Succeed())
	l.Expect(annotate(other)).To(And(Satisfy(apierrors.IsForbidden), MatchError(ContainSubstring("is not allowed to modify node"))))
}
