// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/cosi-project/runtime/pkg/resource"
	"github.com/siderolabs/talos/pkg/machinery/constants"
	"github.com/siderolabs/talos/pkg/machinery/resources/k8s"
	runtimeres "github.com/siderolabs/talos/pkg/machinery/resources/runtime"
)

// component is a control-plane node's static pod, as configured.
type component struct {
	id    string
	image string
	args  map[string][]string
	// port is the API server's, and settings is the rest of what the pod is built from.
	port     int
	settings []any

	// version is that of the component's config resource, which the static pod carries in an annotation.
	version string
	// filesVersion and secretsVersion are the versions of the config files and of the secrets that the static pods share.
	filesVersion, secretsVersion string
	// refused is the error with which Talos rejects the component's arguments.
	refused error
}

// components returns the static pods that a control-plane node is to run.
func (c *nodeConfig) components(b *boot) []component {
	if !c.controlPlane() {
		return nil
	}
	var all []component

	network := c.K8sNetworkConfig()

	if server := c.K8sAPIServerConfig(); server != nil {
		all = append(all, component{
			id: k8s.APIServerID, image: server.Image(), args: server.ExtraArgs(), port: server.APIPort(),
			settings: []any{server.Env(), network.ServiceCIDRs()},
		})
	}
	if manager := c.K8sControllerManagerConfig(); manager != nil && manager.Enabled() {
		all = append(all, component{
			id: k8s.ControllerManagerID, image: manager.Image(), args: manager.ExtraArgs(),
			settings: []any{manager.Env(), network.ServiceCIDRs(), network.PodCIDRs()},
		})
	}
	if scheduler := c.K8sSchedulerConfig(); scheduler != nil && scheduler.Enabled() {
		all = append(all, component{
			id: k8s.SchedulerID, image: scheduler.Image(), args: scheduler.ExtraArgs(),
			settings: []any{scheduler.Env(), scheduler.Config()},
		})
	}
	for i := range all {
		all[i].refused = refusal(b.image.version, all[i].id, all[i].args)
	}
	return all
}

// countConfigVersions raises the version of each component whose settings have changed. From 1.14 on, rejected
// arguments do not count. Source: Talos, internal/app/machined/pkg/controllers/k8s,
// ControlPlaneAPIServerFinalController and ControlPlaneStaticPodController.
func (b *boot) countConfigVersions(c *nodeConfig) {
	b.mu.Lock()
	defer b.mu.Unlock()

	versions := map[string]counter{}

	for _, one := range c.components(b) {
		version := b.configVersions[one.id]
		if one.refused == nil || !b.image.version.Contract().AtLeast(14) {
			version.of([]any{one.image, flags(one.args), one.port, one.settings})
		}

		versions[one.id] = version
	}

	b.configVersions = versions
}

func (b *boot) configVersion(one component) string {
	b.mu.Lock()
	defer b.mu.Unlock()

	return strconv.Itoa(b.configVersions[one.id].version)
}

// wantedPods returns Talos' desired static pods, with their versions. Talos creates them once etcd is healthy, because
// the API server uses the local member. From 1.14 on it removes them when etcd becomes unhealthy; before, when the
// service ends. Source: Talos, internal/app/machined/pkg/controllers/k8s, ControlPlaneStaticPodController.
func (b *boot) wantedPods(c *nodeConfig) []component {
	member := b.node.member()
	switch {
	case member == nil || !member.running():
		return nil
	case !member.consents() && b.image.version.Contract().AtLeast(14):
		return nil
	case !member.consents():
		return b.podsBefore()
	}
	var all []component
	files, secrets := b.sharedVersions(c)
	for _, one := range c.components(b) {
		if one.refused == nil {
			one.version = b.configVersion(one)
			one.filesVersion = files
			one.secretsVersion = secrets
			all = append(all, one)
		}
	}
	// If Talos rejects a component's new arguments, keep the component's existing static pod unchanged.
	for _, one := range b.podsBefore() {
		if !slices.ContainsFunc(all, func(other component) bool { return other.id == one.id }) && c.refuses(b, one.id) {
			all = append(all, one)
		}
	}
	return all
}

// refuses reports whether Talos rejects a component's configured arguments.
func (c *nodeConfig) refuses(b *boot, id string) bool {
	return slices.ContainsFunc(c.components(b), func(one component) bool { return one.id == id && one.refused != nil })
}

// podsBefore returns the static pods that are currently published, before an update.
func (b *boot) podsBefore() []component {
	pods := b.runningPods()
	var all []component
	for _, id := range slices.Sorted(maps.Keys(pods)) {
		all = append(all, pods[id].component)
	}
	return all
}

// pod is a running static pod.
type pod struct {
	component

	// ready is the pod's condition. serving is true while the process would answer its readiness check.
	ready, serving bool

	containerID string
	restarts    int
	// started is when the container started.
	started time.Time
	// log is the last line of the container's log.
	log string

	// crashes is true if the process fails to start or exits immediately.
	crashes bool
	// noImage is set if the image cannot be pulled.
	noImage bool
}

// container returns the kubelet's status for the pod's only container.
func (p pod) container() map[string]any {
	status := map[string]any{"name": p.id, "image": p.image, "ready": p.ready, "restartCount": p.restarts, "containerID": p.containerURL()}
	if p.noImage {
		status["state"] = map[string]any{"waiting": map[string]any{"reason": "ImagePullBackOff"}}
	}
	if p.crashes {
		status["state"] = map[string]any{"waiting": map[string]any{"reason": "CrashLoopBackOff"}}
		status["lastState"] = map[string]any{"terminated": map[string]any{"exitCode": 1, "reason": "Error", "containerID": p.containerURL(), "startedAt": stamp(p.started)}}
	}
	return status
}

func stamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }

func (p pod) containerURL() string { return "containerd://" + p.containerID }

// podResources returns the Talos resources for the desired static pods and for the status of the running ones. Without
// a real API server, the running pods always match the desired ones.
func (b *boot) podResources(c *nodeConfig) []resource.Resource {
	if !c.controlPlane() {
		return nil
	}
	wanted := b.wantedPods(c)
	var all []resource.Resource
	for _, one := range wanted {
		command := []any{"/usr/local/bin/" + one.id}
		if one.id == k8s.APIServerID {
			command = append(command, fmt.Sprint("--secure-port=", one.port))
		}
		static := k8s.NewStaticPod(k8s.NamespaceName, one.id)
		static.TypedSpec().Pod = map[string]any{
			"apiVersion": "v1", "kind": "Pod",
			"metadata": map[string]any{
				"name": one.id, "namespace": systemNamespace, "labels": stringMap(one.labels()), "annotations": stringMap(one.annotations()),
			},
			"spec": map[string]any{
				"hostNetwork": true, "priorityClassName": "system-cluster-critical",
				"containers": []any{map[string]any{"name": one.id, "image": one.image, "command": command}},
			},
		}
		all = append(all, static)
	}
	if !b.node.world.kubernetes() {
		running := map[string]pod{}
		for _, one := range wanted {
			pulled := b.pullForPod(one.image) == nil
			running[one.id] = pod{component: one, ready: pulled, noImage: !pulled}
		}
		b.mu.Lock()
		b.pods = running
		b.mu.Unlock()
	}
	if b.node.Faults().KubeletCSRPending {
		// Source: Talos, internal/app/machined/pkg/controllers/runtime/internal/diagnostics.
		diagnostic := runtimeres.NewDiagnostic(runtimeres.NamespaceName, "kubelet-csr")
		diagnostic.TypedSpec().Message = "kubelet server certificate rotation is enabled, but CSR is not approved"
		return append(all, diagnostic)
	}
	pods := b.reportedPods()
	for _, id := range slices.Sorted(maps.Keys(pods)) {
		status := k8s.NewStaticPodStatus(k8s.NamespaceName, systemNamespace+"/"+id+"-"+c.nodename(b.node))
		status.TypedSpec().PodStatus = map[string]any{
			"phase": "Running", "hostIP": b.node.address, "podIP": b.node.address,
			"conditions": []any{
				map[string]any{"type": "Initialized", "status": "True"},
				map[string]any{"type": "Ready", "status": boolWord(pods[id].ready), "lastTransitionTime": stamp(pods[id].started)},
			},
			"containerStatuses": []any{pods[id].container()},
		}
		all = append(all, status)
	}
	return all
}

const systemNamespace = "kube-system"

func (c component) labels() map[string]string {
	return map[string]string{"tier": "control-plane", "k8s-app": c.id, "component": c.id}
}

func (c component) annotations() map[string]string {
	annotations := map[string]string{constants.AnnotationStaticPodConfigVersion: c.version, constants.AnnotationStaticPodSecretsVersion: c.secretsVersion}
	if c.id == k8s.APIServerID {
		annotations[constants.AnnotationStaticPodConfigFileVersion] = c.filesVersion
	}
	return annotations
}

func stringMap(from map[string]string) map[string]any {
	to := map[string]any{}
	for key, value := range from {
		to[key] = value
	}
	return to
}

func boolWord(value bool) string {
	if value {
		return "True"
	}
	return "False"
}

// runningPods returns the static pods that run, by component. An API server is not ready without etcd.
func (b *boot) runningPods() map[string]pod {
	member := b.node.member()
	serves := member != nil && member.consents()
	b.mu.Lock()
	defer b.mu.Unlock()
	pods := maps.Clone(b.pods)
	if server, runs := pods[k8s.APIServerID]; runs && !serves {
		server.ready = false
		server.serving = false
		pods[k8s.APIServerID] = server
	}
	return pods
}

// setPod records a static pod's state.
func (b *boot) setPod(p pod) {
	b.mu.Lock()
	if b.pods == nil {
		b.pods = map[string]pod{}
	}
	b.pods[p.id] = p
	b.mu.Unlock()
	b.publish()
}

// dropPod forgets a static pod that is no longer configured.
func (b *boot) dropPod(id string) {
	b.mu.Lock()
	delete(b.pods, id)
	b.mu.Unlock()
	b.publish()
}

// nodeResources returns the resources for the node's kubelet and Node.
func (b *boot) nodeResources(c *nodeConfig) []resource.Resource {
	n := b.node
	nodename := k8s.NewNodename(k8s.NamespaceName, k8s.NodenameID)
	nodename.TypedSpec().Nodename = c.nodename(n)
	all := []resource.Resource{nodename}
	kubelet := c.K8sKubeletConfig()
	if kubelet == nil {
		return all
	}
	spec := k8s.NewKubeletSpec(k8s.NamespaceName, k8s.KubeletID)
	spec.TypedSpec().Image = kubelet.Image()
	spec.TypedSpec().ExpectedNodename = c.nodename(n)
	spec.TypedSpec().Args = flags(kubelet.ExtraArgs())
	spec.TypedSpec().Config = merged(map[string]any{"protectKernelDefaults": true}, kubelet.ExtraConfig())
	spec.TypedSpec().ExtraMounts = kubelet.ExtraMounts()

	return append(all, spec)
}

// nodeLabels returns the labels and annotations that Talos sets on the Node.
func (b *boot) nodeLabels(c *nodeConfig) (labels, annotations map[string]string) {
	labels = map[string]string{}
	annotations = map[string]string{}
	if settings := c.K8sNodeConfig(); settings != nil {
		maps.Copy(labels, settings.Labels())
		maps.Copy(annotations, settings.Annotations())
	}
	if c.controlPlane() {
		labels[constants.LabelNodeRoleControlPlane] = ""
	}
	for _, name := range b.node.world.options.Schematics[b.image.schematic] {
		labels[constants.K8sExtensionPrefix+shortName(name)] = b.image.version.String()
	}
	return labels, annotations
}
