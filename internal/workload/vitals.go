// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"context"
	"net/http"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Endpoint queries /readyz at the server of the cluster's kubeconfig, over a new connection. It returns why that failed, or "".
func Endpoint(ctx context.Context, management client.Reader, cluster client.ObjectKey) string {
	ctx, cancel := context.WithTimeout(ctx, readyzTimeout)
	defer cancel()

	config, err := restConfig(ctx, management, cluster)
	if err != nil {
		return "" // the CertificatesAvailable condition reports an unusable kubeconfig
	}

	tlsConfig, err := rest.TLSConfigFor(config)
	if err != nil {
		return ""
	}

	transport := &http.Transport{TLSClientConfig: tlsConfig, DisableKeepAlives: true, Proxy: config.Proxy}
	if transport.Proxy == nil {
		transport.Proxy = http.ProxyFromEnvironment
	}

	authenticated, err := rest.HTTPWrappersForConfig(config, transport)
	if err != nil {
		return ""
	}

	_, problem := readyz(ctx, authenticated, config.Host)

	return problem
}

var pressures = []corev1.NodeConditionType{corev1.NodeDiskPressure, corev1.NodeMemoryPressure, corev1.NodePIDPressure}

// NodeProblem returns why a Node is not ready or evicts pods, or "".
func NodeProblem(node *corev1.Node) string {
	if !NodeReady(node) {
		return "its Node is not ready"
	}

	for _, condition := range node.Status.Conditions {
		if condition.Status == corev1.ConditionTrue && slices.Contains(pressures, condition.Type) {
			return "its Node reports " + string(condition.Type)
		}
	}

	return ""
}
