// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"context"
	"net/http"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// NodeCreated returns when a Node was created, according to whatever serves at the cluster's endpoint now. An
// established connection would stay with one API server, so it opens its own.
func NodeCreated(ctx context.Context, reader client.Reader, cluster client.ObjectKey, name string) (time.Time, error) {
	config, err := restConfig(ctx, reader, cluster)
	if err != nil {
		return time.Time{}, err
	}

	transport, err := unpooledTransport(config, config.Proxy)
	if err != nil {
		return time.Time{}, err
	}

	core, err := corev1client.NewForConfigAndClient(config, &http.Client{Transport: transport, Timeout: timeout})
	if err != nil {
		return time.Time{}, err
	}

	node, err := core.Nodes().Get(ctx, name, metav1.GetOptions{})

	return node.CreationTimestamp.Time, err
}
