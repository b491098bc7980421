// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/bounded"
)

// APIServer is a client for the probes of a changed node. Its errors have stable messages without secrets.
type APIServer struct {
	client kubernetes.Interface
	config *rest.Config
	tls    *tls.Config
	dial   Dialer
	name   string
}

// NewAPIServer returns a client for the API server at a node's own address, with a new connection for each request.
// Without an address, it uses the control-plane endpoint.
func NewAPIServer(ctx context.Context, management client.Reader, cluster client.ObjectKey, hostPort string) (*APIServer, error) {
	config, err := restConfig(ctx, management, cluster)
	if err != nil {
		return nil, err
	}

	config.QPS = -1

	server := &APIServer{name: "the control-plane endpoint", config: config, dial: config.Dial}
	if server.dial == nil {
		server.dial = new(net.Dialer).DialContext
	}

	if hostPort != "" {
		server.name = "the API server at " + hostPort
		config.Host = "https://" + hostPort
		config.ServerName = apiServerName
	}

	if server.tls, err = rest.TLSConfigFor(config); err != nil {
		return nil, errors.New("the cluster's kubeconfig has invalid certificates")
	}

	if hostPort != "" {
		config.TLSClientConfig = rest.TLSClientConfig{}
		config.Transport = &http.Transport{TLSClientConfig: server.tls, DisableKeepAlives: true, DialContext: server.dial}
	}

	if server.client, err = kubernetes.NewForConfig(config); err != nil {
		return nil, errors.New("the cluster's kubeconfig cannot be used") // The error may quote it.
	}

	return server, nil
}

// Client returns a general client for the same API server.
func (a *APIServer) Client() (client.Client, error) { return client.New(a.config, client.Options{}) }

// failed describes a failed request without quoting the response, which may repeat a token.
func (a *APIServer) failed(request string, err error) error {
	var status apierrors.APIStatus

	switch {
	case err == nil:
		return nil
	case errors.As(err, &status):
		return fmt.Errorf("failed to %s: %s returned status %d", request, a.name, status.Status().Code)
	default:
		return fmt.Errorf("failed to %s: no response from %s", request, a.name)
	}
}

// Certificate returns the certificate that an address presents for a host name. If it is not valid for that name or not
// from the cluster's CA, valid is false.
func (a *APIServer) Certificate(ctx context.Context, hostPort, name string) (certificate *x509.Certificate, valid bool, err error) {
	noResponse := fmt.Errorf("no response from %s", hostPort)

	raw, err := a.dial(ctx, "tcp", hostPort)
	if err != nil {
		return nil, false, noResponse
	}

	config := a.tls.Clone()
	config.ServerName = name

	conn := tls.Client(raw, config)
	defer conn.Close() //nolint:errcheck // Nothing was sent.

	err = conn.HandshakeContext(ctx)
	if invalid, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return invalid.UnverifiedCertificates[0], false, nil
	} else if err != nil {
		return nil, false, noResponse
	}

	return conn.ConnectionState().PeerCertificates[0], true, nil
}

// AuthorizesKubelet reports whether the API server lets a Node's kubelet renew its lease.
func (a *APIServer) AuthorizesKubelet(ctx context.Context, node string) (bool, error) {
	review, err := a.client.AuthorizationV1().SubjectAccessReviews().Create(ctx, &authorizationv1.SubjectAccessReview{
		Spec: authorizationv1.SubjectAccessReviewSpec{
			User: "system:node:" + node, Groups: []string{"system:nodes", "system:authenticated"},
			ResourceAttributes: &authorizationv1.ResourceAttributes{
				Verb: "update", Group: coordinationv1.GroupName, Version: "v1", Resource: "leases", Namespace: corev1.NamespaceNodeLease, Name: node,
			},
		},
	}, metav1.CreateOptions{})

	return err == nil && review.Status.Allowed, a.failed("create a SubjectAccessReview", err)
}

// WriteStatus returns the HTTP status with which the API server rejects a write, or zero if it accepts one. The write
// is a dry run, which passes authorization and admission like any other.
func (a *APIServer) WriteStatus(ctx context.Context) (int, error) {
	lease := &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Name: "ichor-probe"}}

	_, err := a.client.CoordinationV1().Leases(metav1.NamespaceSystem).Create(ctx, lease, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
	if rejection, ok := errors.AsType[*apierrors.StatusError](err); ok {
		return int(rejection.Status().Code), nil
	}

	return 0, a.failed("create a Lease", err)
}

// Clientset returns the server's client. Its errors quote the responses.
func (a *APIServer) Clientset() kubernetes.Interface { return a.client }

// Token is a service account token. It is a secret.
type Token struct {
	value   string
	Expires time.Time
}

// tokenLifetime covers a drain and a reboot.
const tokenLifetime = time.Hour

// IssueToken requests a token for a service account that exists in every cluster and has no RBAC permissions of its own.
func (a *APIServer) IssueToken(ctx context.Context) (Token, error) {
	request, err := a.client.CoreV1().ServiceAccounts(corev1.NamespaceNodeLease).CreateToken(ctx, "default", &authenticationv1.TokenRequest{
		Spec: authenticationv1.TokenRequestSpec{ExpirationSeconds: new(int64(tokenLifetime.Seconds()))},
	}, metav1.CreateOptions{})
	if err != nil {
		return Token{}, a.failed("request a service account token", err)
	}

	return Token{value: request.Status.Token, Expires: request.Status.ExpirationTimestamp.Time}, nil
}

// Accepts reports whether the API server authenticates a token.
func (a *APIServer) Accepts(ctx context.Context, token Token) (bool, error) {
	review, err := a.client.AuthenticationV1().TokenReviews().Create(ctx,
		&authenticationv1.TokenReview{Spec: authenticationv1.TokenReviewSpec{Token: token.value}}, metav1.CreateOptions{})

	return err == nil && review.Status.Authenticated, a.failed("create a TokenReview", err)
}

// Node reads a Node.
func (a *APIServer) Node(ctx context.Context, name string) (*corev1.Node, error) {
	node, err := a.client.CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{})

	return node, a.failed("read its Node", err)
}

// PodTargets returns the health checks of the pods that match a field selector. An empty namespace means all.
func (a *APIServer) PodTargets(ctx context.Context, namespace, fields string) ([]PodTarget, error) {
	var targets []PodTarget

	for page, err := range bounded.Pages(ctx, a.client.CoreV1().Pods(namespace).List, metav1.ListOptions{FieldSelector: fields, ResourceVersion: "0"}) {
		if err != nil {
			return nil, a.failed("list Pods", err)
		}

		targets = append(targets, PodTargets(page.Items)...)
	}

	return targets, nil
}
