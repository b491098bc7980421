// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/k8s"
	"github.com/siderolabs/talos/pkg/machinery/config/types/meta"
	"github.com/siderolabs/talos/pkg/machinery/config/types/v1alpha1"
	"github.com/siderolabs/talos/pkg/machinery/constants"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
)

type podResources struct {
	document         merge.ID
	pointer          string
	requests, limits meta.Unstructured

	// defaults holds Talos' default requests, which it applies regardless of the configured limits.
	defaults map[string]string
}

func resourcesIn(documents []config.Document) []podResources {
	var all []podResources

	legacy := func(name string, resources *v1alpha1.ResourcesConfig, defaults map[string]string) {
		if resources != nil {
			all = append(all, podResources{legacyID, "/cluster/" + name + "/resources", resources.Requests, resources.Limits, defaults})
		}
	}

	server := map[string]string{"cpu": "200m", "memory": "512Mi"}
	manager := map[string]string{"cpu": "50m", "memory": "256Mi"}
	scheduler := map[string]string{"cpu": "10m", "memory": "64Mi"}

	_, cluster := merge.Legacy(documents)
	legacy("apiServer", orEmpty(cluster.APIServerConfig).ResourcesConfig, server)
	legacy("controllerManager", orEmpty(cluster.ControllerManagerConfig).ResourcesConfig, manager)
	legacy("scheduler", orEmpty(cluster.SchedulerConfig).ResourcesConfig, scheduler)

	for _, document := range documents {
		modern := func(resources k8s.ResourcesConfig, defaults map[string]string) {
			all = append(all, podResources{merge.IDOf(document), "/resources", resources.Requests, resources.Limits, defaults})
		}

		switch typed := document.(type) {
		case *k8s.KubeAPIServerConfigV1Alpha1:
			modern(typed.PodResources, server)
		case *k8s.KubeControllerManagerConfigV1Alpha1:
			modern(typed.PodResources, manager)
		case *k8s.KubeSchedulerConfigV1Alpha1:
			modern(typed.PodResources, scheduler)
		case *k8s.KubeProxyConfigV1Alpha1:
			modern(typed.ProxyResources, nil)
		case *k8s.KubeFlannelCNIConfigV1Alpha1:
			modern(typed.FlannelResources, nil)
		}
	}

	return all
}

// badResources finds invalid quantities and limits below requests, for which the kubelet rejects the component's pod.
func badResources(documents []config.Document) []Finding {
	var findings []Finding

	for _, pod := range resourcesIn(documents) {
		at := func(field, name string, err error) {
			findings = append(findings, Finding{Document: pod.document, Field: pod.pointer + "/" + field + "/" + name, Err: err})
		}

		requests := quantities(pod.requests, func(name string, err error) { at("requests", name, err) })
		limits := quantities(pod.limits, func(name string, err error) { at("limits", name, err) })

		for _, name := range slices.Sorted(maps.Keys(limits)) {
			limit := limits[name]

			request, set := requests[name]
			if !set && pod.defaults[name] != "" {
				request = resource.MustParse(pod.defaults[name])
				set = true
			}

			if set && request.Cmp(limit) > 0 {
				at("limits", name, fmt.Errorf("is %s, less than the %s that the pod requests, so the kubelet would not start it: raise the limit, or lower requests", &limit, &request))
			}
		}
	}

	return findings
}

// quantities returns the valid quantities and calls report for each invalid one.
func quantities(from meta.Unstructured, report func(name string, err error)) map[string]resource.Quantity {
	read := map[string]resource.Quantity{}

	for _, name := range slices.Sorted(maps.Keys(from.Object)) {
		quantity, err := resource.ParseQuantity(strings.TrimSpace(fmt.Sprint(from.Object[name])))

		switch {
		case err != nil:
			report(name, errors.New("is not a valid quantity, so the component would not start: write it as 500m or 512Mi"))
		case quantity.Sign() < 0:
			report(name, errors.New("is negative, so the component would not start"))
		default:
			read[name] = quantity
		}
	}

	return read
}

// portConflicts finds a KubePrism port that another service on the machine uses. One of the two would not start.
func (m *Machine) portConflicts(documents []config.Document) []Finding {
	used := map[int]string{constants.ApidPort: "the Talos API", constants.KubeletPort: "the kubelet"}

	if m.ControlPlane {
		used[constants.TrustdPort] = "Talos' trustd"
		used[constants.EtcdClientPort] = "etcd"
		used[constants.EtcdPeerPort] = "etcd"
		used[APIServerPort(documents)] = "the API server"
	}

	var findings []Finding

	checkField := func(id merge.ID, pointer string, port int) {
		if user, taken := used[port]; taken {
			findings = append(findings, findingf(id, pointer,
				"%d is the port of %s on the machine: choose another, such as %d", port, user, constants.DefaultKubePrismPort))
		}
	}

	machine, _ := merge.Legacy(documents)
	if features := machine.MachineFeatures; features != nil && features.KubePrismSupport != nil && features.KubePrismSupport.Enabled() {
		checkField(legacyID, "/machine/features/kubePrism/port", features.KubePrismSupport.ServerPort)
	}

	if prism, ok := merge.Find[*k8s.KubePrismConfigV1Alpha1](documents); ok {
		checkField(merge.IDOf(prism), "/port", prism.PortConfig)
	}

	return findings
}

// APIServerPort returns the port that the API server listens on.
func APIServerPort(documents []config.Document) int {
	if server, ok := merge.Find[*k8s.KubeAPIServerConfigV1Alpha1](documents); ok && server.PodAPIPort != nil {
		return *server.PodAPIPort
	}

	_, cluster := merge.Legacy(documents)

	return cmp.Or(orEmpty(cluster.ControlPlane).LocalAPIServerPort, constants.DefaultControlPlanePort)
}

// talosPods lists the static pods that Talos manages.
var talosPods = []string{"kube-system/kube-apiserver", "kube-system/kube-controller-manager", "kube-system/kube-scheduler"}

// conflictingPods finds static pods named like one of talosPods. The kubelet runs only one pod per name.
func conflictingPods(documents []config.Document) []Finding {
	var findings []Finding

	checkField := func(id merge.ID, pointer string, pod map[string]any) {
		if name := podName(pod); slices.Contains(talosPods, name) {
			findings = append(findings, findingf(id, pointer,
				"has the name of Talos' own pod %s, and one of the two would not run: choose another name or namespace", name))
		}
	}

	machine, _ := merge.Legacy(documents)
	for i, pod := range machine.MachinePods {
		checkField(legacyID, fmt.Sprintf("/machine/pods/%d", i), pod.Object)
	}

	for _, static := range merge.FindAll[*k8s.KubeStaticPodConfigV1Alpha1](documents) {
		checkField(merge.IDOf(static), "/pod", static.PodSpec.Object)
	}

	return findings
}
