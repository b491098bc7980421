// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/url"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/bounded"
	"github.com/maesh-dev/ichor/internal/adapter/workload/restconfig"
)

// configMap returns the data of a ConfigMap in kube-system, or nil if it does not exist.
func (a *APIServer) configMap(ctx context.Context, name string) (map[string]string, error) {
	found, err := a.client.CoreV1().ConfigMaps(metav1.NamespaceSystem).Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return nil, a.failed("read ConfigMap "+name, client.IgnoreNotFound(err))
	}

	return found.Data, nil
}

// kernelVXLANPort is the port that Flannel uses if its config has none.
const kernelVXLANPort = 8472

// FlannelPort returns the UDP port of the VXLAN backend of Talos' Flannel, or 0 if the cluster does not use it.
func (a *APIServer) FlannelPort(ctx context.Context) (int, error) {
	var config struct {
		Backend struct {
			Type string
			Port int
		}
	}

	data, err := a.configMap(ctx, "kube-flannel-cfg")
	if json.Unmarshal([]byte(data["net-conf.json"]), &config) != nil || config.Backend.Type != "vxlan" {
		return 0, err
	}

	return cmp.Or(config.Backend.Port, kernelVXLANPort), nil
}

// inClusterKubeconfig is the ConfigMap from which Talos' kube-proxy takes the API server's address.
const inClusterKubeconfig = "kubeconfig-in-cluster"

// LocalAPIUsers returns the DaemonSets that reach the Kubernetes API at their node's loopback address, each with its port.
func (a *APIServer) LocalAPIUsers(ctx context.Context) (map[string]int, error) {
	data, err := a.configMap(ctx, inClusterKubeconfig)
	if err != nil {
		return nil, err
	}

	users := map[string]int{}

	for page, err := range bounded.Pages(ctx, a.client.AppsV1().DaemonSets("").List, metav1.ListOptions{ResourceVersion: "0"}) {
		if err != nil {
			return nil, a.failed("list DaemonSets", err)
		}

		for _, set := range page.Items {
			host, port := apiAddressOf(&set.Spec.Template.Spec, data["kubeconfig"])

			if number, err := strconv.Atoi(port); err == nil && (host == "localhost" || host == "127.0.0.1") {
				users[set.Namespace+"/"+set.Name] = number
			}
		}
	}

	return users, nil
}

// apiAddressOf returns the address of the Kubernetes API that a pod uses in place of the kubernetes Service, if any.
func apiAddressOf(pod *corev1.PodSpec, kubeconfig string) (host, port string) {
	mountsKubeconfig := slices.ContainsFunc(pod.Volumes, func(v corev1.Volume) bool { return v.ConfigMap != nil && v.ConfigMap.Name == inClusterKubeconfig })

	if config, err := restconfig.Parse([]byte(kubeconfig)); err == nil && mountsKubeconfig {
		for _, cluster := range config.Clusters {
			if server, err := url.Parse(cluster.Server); err == nil {
				return server.Hostname(), server.Port()
			}
		}
	}

	env := map[string]string{}

	for _, container := range pod.Containers {
		for _, variable := range container.Env {
			env[variable.Name] = variable.Value
		}
	}

	return env["KUBERNETES_SERVICE_HOST"], env["KUBERNETES_SERVICE_PORT"]
}

// PodTarget is the HTTP health check of a pod. The kubelet requests it all the time, so another request does no harm.
type PodTarget struct{ Namespace, Name, scheme, port, path string }

// PodTargets returns the health checks of those pods that run in the pod network.
func PodTargets(pods []corev1.Pod) []PodTarget {
	var targets []PodTarget

	for i := range pods {
		pod := &pods[i]
		if pod.Spec.HostNetwork || pod.Status.Phase != corev1.PodRunning || pod.DeletionTimestamp != nil {
			continue
		}

		for _, container := range pod.Spec.Containers {
			check := cmp.Or(container.ReadinessProbe, container.LivenessProbe, &corev1.Probe{}).HTTPGet
			if check != nil && check.Host == "" {
				targets = append(targets, PodTarget{pod.Namespace, pod.Name, strings.ToLower(string(check.Scheme)), portNumber(check.Port, container.Ports), check.Path})

				break
			}
		}
	}

	return targets
}

func portNumber(port intstr.IntOrString, declared []corev1.ContainerPort) string {
	for _, each := range declared {
		if each.Name == port.String() {
			return strconv.Itoa(int(each.ContainerPort))
		}
	}

	return port.String()
}

// Reaches reports whether the API server gets any response from a pod before ctx expires, even a refusal.
func (a *APIServer) Reaches(ctx context.Context, pod PodTarget) bool {
	result := a.client.CoreV1().RESTClient().Get().Namespace(pod.Namespace).Resource("pods").Name(pod.scheme + ":" + pod.Name + ":" + pod.port).
		SubResource("proxy").Suffix(pod.path).MaxRetries(0).Do(ctx)

	// An error that is not a Status object, or a refused connection, came from the pod and not from the API server.
	err := result.Error()
	statusErr, isStatus := errors.AsType[*apierrors.StatusError](err)

	return err == nil || apierrors.IsUnexpectedServerError(err) || (isStatus && strings.Contains(statusErr.Error(), "connection refused"))
}
