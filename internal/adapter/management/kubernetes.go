// SPDX-License-Identifier: Apache-2.0

package management

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/process"
)

// Names of the Kubernetes components and of their log files.
const (
	Etcd              = "etcd"
	APIServer         = "kube-apiserver"
	ControllerManager = "kube-controller-manager"
)

const (
	serviceRange = "10.96.0.0/16"
	serviceIP    = "10.96.0.1"

	etcdGrace    = 5 * time.Second
	probeTimeout = 5 * time.Second
)

// admissionConfig makes the API server present its client certificate to webhooks.
const admissionConfig = `apiVersion: apiserver.config.k8s.io/v1
kind: AdmissionConfiguration
plugins:
- name: MutatingAdmissionWebhook
  configuration: {apiVersion: apiserver.config.k8s.io/v1, kind: WebhookAdmissionConfiguration, kubeConfigFile: %[1]q}
- name: ValidatingAdmissionWebhook
  configuration: {apiVersion: apiserver.config.k8s.io/v1, kind: WebhookAdmissionConfiguration, kubeConfigFile: %[1]q}
`

// EtcdEndpoint returns the URL of the API server's etcd, and the TLS settings for a client.
func (c *Cluster) EtcdEndpoint() (string, *tls.Config) { return c.etcdURL, c.ca.clientTLS.Clone() }

func (c *Cluster) startEtcd(ctx context.Context) error {
	clientPort, clientErr := c.options.FreePort()
	peerPort, peerErr := c.options.FreePort()

	if err := errors.Join(clientErr, peerErr); err != nil {
		return err
	}

	c.etcdURL = "https://" + Address(clientPort)
	peerURL := "https://" + Address(peerPort)

	args := []string{
		"--name=management",
		"--data-dir=" + c.options.DataDir,
		"--listen-client-urls=" + c.etcdURL,
		"--advertise-client-urls=" + c.etcdURL,
		"--listen-peer-urls=" + peerURL,
		"--initial-advertise-peer-urls=" + peerURL,
		"--initial-cluster=management=" + peerURL,
		"--enable-grpc-gateway=false",
		"--log-level=warn",
		// The only member need not wait long for an election.
		"--heartbeat-interval=20",
		"--election-timeout=200",
	}

	for _, prefix := range []string{"--", "--peer-"} {
		args = append(args, prefix+"client-cert-auth", prefix+"trusted-ca-file="+c.path(CAFile),
			prefix+"cert-file="+c.path(servingCertFile), prefix+"key-file="+c.path(servingKeyFile))
	}

	_, err := c.run(ctx, c.options.Etcd.program(Etcd, etcdGrace, Responds(c.etcdURL+"/health", c.ca.clientTLS), args))
	if err != nil || c.options.EtcdStarted == nil {
		return err
	}

	return c.options.EtcdStarted(c)
}

func (c *Cluster) startAPIServer(ctx context.Context) (err error) {
	port := c.options.APIServerPort
	if port == 0 {
		if port, err = c.options.FreePort(); err != nil {
			return err
		}
	}

	c.serverURL = "https://" + Address(port)

	kubeconfig, err := c.UserKubeconfig(clientName)
	if err != nil {
		return err
	}

	admissionFile := c.path("admission.yaml")
	if err := os.WriteFile(admissionFile, fmt.Appendf(nil, admissionConfig, kubeconfig), 0o600); err != nil {
		return err
	}

	_, err = c.run(ctx, c.options.APIServer.program(APIServer, stopGrace, Responds(c.serverURL+"/readyz", c.ca.clientTLS), []string{
		"--etcd-servers=" + c.etcdURL,
		"--etcd-cafile=" + c.path(CAFile),
		"--etcd-certfile=" + c.path(clientCertFile),
		"--etcd-keyfile=" + c.path(clientKeyFile),
		"--bind-address=" + Loopback,
		"--secure-port=" + strconv.Itoa(port),
		"--tls-cert-file=" + c.path(servingCertFile),
		"--tls-private-key-file=" + c.path(servingKeyFile),
		"--client-ca-file=" + c.path(CAFile),
		"--anonymous-auth=false",
		"--authorization-mode=RBAC",
		"--admission-control-config-file=" + admissionFile,
		"--service-account-issuer=https://kubernetes.default.svc",
		"--service-account-key-file=" + c.path(serviceAccountKeyFile),
		"--service-account-signing-key-file=" + c.path(serviceAccountKeyFile),
		"--service-cluster-ip-range=" + serviceRange,
		"--allow-privileged=true",
		// Otherwise the server needs a default route, which a host without a network lacks.
		"--advertise-address=" + Loopback,
		// A loopback address is not a valid endpoint for the kubernetes Service, and nothing here uses it.
		"--endpoint-reconciler-type=none",
		// Pods never run, and must not have to wait for a service account.
		"--disable-admission-plugins=ServiceAccount",
	}))

	return err
}

// awaitNamespaces waits for the last of the namespaces that the API server creates shortly after it is ready.
func (c *Cluster) awaitNamespaces(ctx context.Context) error {
	return wait.PollUntilContextCancel(ctx, readyInterval, true, func(ctx context.Context) (bool, error) {
		err := c.client.Get(ctx, client.ObjectKey{Name: metav1.NamespaceDefault}, &corev1.Namespace{})

		return err == nil, client.IgnoreNotFound(err)
	})
}

// StartControllerManager starts the controllers that Cluster API needs, and any further ones. Install CRDs first: the
// garbage collector takes up to 30 seconds to notice later kinds.
func (c *Cluster) StartControllerManager(ctx context.Context, binary Binary, extraControllers ...string) error {
	kubeconfig, err := c.UserKubeconfig("system:kube-controller-manager")
	if err != nil {
		return err
	}

	controllers := append([]string{"clusterrole-aggregation-controller", "garbage-collector-controller", "namespace-controller"}, extraControllers...)
	c.aggregatesRoles = true

	_, err = c.run(ctx, binary.program(ControllerManager, stopGrace, nil, []string{
		"--kubeconfig=" + kubeconfig,
		"--secure-port=0",
		"--leader-elect=false",
		"--controllers=" + strings.Join(controllers, ","),
		// Each controller uses its own role, as with kubeadm and Talos.
		"--use-service-account-credentials=true",
		"--service-account-private-key-file=" + c.path(serviceAccountKeyFile),
		"--root-ca-file=" + c.path(CAFile),
	}))

	return err
}

// program describes how to run the binary. b.Args come after args, so that they take precedence.
func (b Binary) program(name string, grace time.Duration, ready func(context.Context) error, args []string) process.Program {
	return process.Program{Name: name, Path: b.Path, Args: slices.Concat(b.Subcommand, args, b.Args), Env: b.Env, Grace: grace, Ready: ready}
}

// Responds returns a check that a URL responds with success. config is for an https URL.
func Responds(url string, config *tls.Config) func(context.Context) error {
	httpClient := &http.Client{Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: config}, Timeout: probeTimeout}

	return func(ctx context.Context) error {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
		if err != nil {
			return err
		}

		response, err := httpClient.Do(request)
		if err != nil {
			return err
		}
		defer response.Body.Close() //nolint:errcheck // The body is not read.

		if response.StatusCode != http.StatusOK {
			return fmt.Errorf("%s responds with %s", url, response.Status)
		}

		return nil
	}
}
