// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/bounded"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
)

// ReadNode reads a Node and the mirror pods of some control-plane components. What does not exist is left out.
func ReadNode(ctx context.Context, reader client.Reader, name string, components []string) (health.Kubernetes, error) {
	found := health.Kubernetes{Node: &corev1.Node{}, MirrorPods: map[string]*corev1.Pod{}}

	if err := reader.Get(ctx, client.ObjectKey{Name: name}, found.Node); err != nil {
		return health.Kubernetes{}, client.IgnoreNotFound(err)
	}

	for _, component := range components {
		pod := &corev1.Pod{}

		switch err := reader.Get(ctx, client.ObjectKey{Namespace: metav1.NamespaceSystem, Name: component + "-" + name}, pod); {
		case err == nil:
			found.MirrorPods[component] = pod
		case !apierrors.IsNotFound(err):
			return health.Kubernetes{}, err
		}
	}

	return found, nil
}

// Heartbeat returns when a Node's kubelet last renewed its lease, or "" if the lease cannot be read.
func Heartbeat(ctx context.Context, reader client.Reader, node string) string {
	lease := &coordinationv1.Lease{}
	if reader.Get(ctx, client.ObjectKey{Namespace: corev1.NamespaceNodeLease, Name: node}, lease) != nil || lease.Spec.RenewTime == nil {
		return ""
	}

	return lease.Spec.RenewTime.UTC().Format(metav1.RFC3339Micro)
}

// RemovedAPIsAt is RemovedAPIs with a client of its own, and a timeout.
func RemovedAPIsAt(ctx context.Context, config *rest.Config, removes func(minor uint64) bool) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()

	clientset, err := kubernetes.NewForConfig(config)
	if err != nil {
		return nil, err
	}

	return RemovedAPIs(ctx, clientset, removes)
}

// RemovedAPIs lists the deprecated APIs that clients have requested since the API server started. removes selects them
// by the Kubernetes minor version that removes them.
func RemovedAPIs(ctx context.Context, c kubernetes.Interface, removes func(minor uint64) bool) ([]string, error) {
	const family = "apiserver_requested_deprecated_apis"

	text, err := readMetric(ctx, c, family)
	if err != nil {
		return nil, fmt.Errorf("read the API server's metrics: %w", err)
	}

	parser := expfmt.NewTextParser(model.UTF8Validation)

	families, err := parser.TextToMetricFamilies(bytes.NewReader(text))
	if err != nil {
		return nil, fmt.Errorf("parse the API server's metrics: %w", err)
	}

	var apis []string

	for _, metric := range families[family].GetMetric() {
		labels := map[string]string{}
		for _, label := range metric.GetLabel() {
			labels[label.GetName()] = label.GetValue()
		}

		if minor, err := strconv.ParseUint(strings.TrimPrefix(labels["removed_release"], "1."), 10, 64); err == nil && removes(minor) {
			apis = append(apis, path.Join(labels["group"], labels["version"], labels["resource"]))
		}
	}

	slices.Sort(apis)

	return slices.Compact(apis), nil
}

// readMetric returns the lines of one metric family. It streams /metrics, which can exceed bounded.MaxResponse.
func readMetric(ctx context.Context, c kubernetes.Interface, family string) ([]byte, error) {
	body, err := c.Discovery().RESTClient().Get().AbsPath("/metrics").Stream(bounded.Streamed(ctx))
	if err != nil {
		return nil, err
	}
	defer body.Close() //nolint:errcheck // It is only read.

	var samples bounded.Buffer

	lines := bufio.NewScanner(body)
	prefix := []byte(family + "{")

	for err == nil && lines.Scan() {
		if bytes.HasPrefix(lines.Bytes(), prefix) {
			_, err = fmt.Fprintln(&samples, lines.Text())
		}
	}

	return []byte(samples.String()), cmp.Or(err, lines.Err())
}
