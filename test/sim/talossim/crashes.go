// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/siderolabs/talos/pkg/machinery/api/common"
	"github.com/siderolabs/talos/pkg/machinery/api/machine"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/resources/k8s"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/timestamppb"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// lateCrash is how long after its start an API server exits if it has the flag in Faults.APIServerCrashesWith.
const lateCrash = 20 * time.Second

// fatalError returns the error with which a component exits after running for age, or "". Talos itself accepts the
// configs that cause these errors. Source: Kubernetes, the validation of kube-apiserver's authorization config and of
// the PodSecurity admission config.
func (b *boot) fatalError(one component, age time.Duration) string {
	if b.node.isBroken(one.image) {
		return "the image is broken"
	}

	if one.id != k8s.APIServerID {
		return ""
	}

	c := b.control.config

	for i, authorizer := range c.K8sAuthorizerConfigs() {
		file, _, _ := unstructured.NestedString(authorizer.Webhook(), "connectionInfo", "kubeConfigFile")
		mounted := slices.ContainsFunc(c.K8sAPIServerConfig().ExtraVolumes(), func(v config.VolumeMount) bool { return strings.HasPrefix(file, v.MountPath()) })

		if file != "" && !mounted {
			return fmt.Sprintf("authorizers[%d].connectionInfo.kubeConfigFile: Invalid value: %q: error loading file: stat %s: no such file or directory", i, file, file)
		}
	}

	for _, plugin := range c.K8sAdmissionControlPluginConfigs() {
		level, _, _ := unstructured.NestedString(plugin.Configuration(), "defaults", "enforce")

		if plugin.Name() == "PodSecurity" && !slices.Contains([]string{"", "privileged", "baseline", "restricted"}, level) {
			return fmt.Sprintf(`couldn't init admission plugin "PodSecurity": defaults.enforce: Invalid value: %q: must be one of privileged, baseline, restricted`, level)
		}
	}

	if flag := b.node.Faults().APIServerCrashesWith; one.args[flag] != nil && age >= b.node.delay(lateCrash) {
		return "gave up on --" + flag
	}

	return ""
}

// kubeletError returns the error with which the kubelet exits as it starts, or "". Source: Kubernetes, pkg/kubelet/cm/cpumanager.
func (b *boot) kubeletError() string {
	c := b.config()
	if c == nil || c.K8sKubeletConfig() == nil {
		return ""
	}

	if b.node.isBroken(c.K8sKubeletConfig().Image()) {
		return "the image is broken"
	}

	if policy, _ := c.K8sKubeletConfig().ExtraConfig()["cpuManagerPolicy"].(string); !slices.Contains([]string{"", "none", "static"}, policy) {
		return fmt.Sprintf("failed to run Kubelet: unknown policy: %q", policy)
	}

	if !b.met.sysctls.Load() {
		return "Failed to start ContainerManager: invalid kernel flag: " + c.wrongSysctl()
	}

	return ""
}

// kubeletDown reports whether the kubelet exits or cannot be started.
func (b *boot) kubeletDown() bool {
	return b.kubeletError() != "" || !b.met.nodeIP.Load() || !b.met.time.Load()
}

// klogError formats a fatal error as the last log line of a Kubernetes component that exits with it.
func klogError(fatal string) string {
	return fmt.Sprintf(`E%s       1 run.go:72] "command failed" err=%q`, time.Now().Format("0102 15:04:05.000000"), fatal)
}

// kubeletExits returns the events of a kubelet that Talos keeps restarting. Source: Talos,
// internal/app/machined/pkg/system/runner/restart.
func (b *boot) kubeletExits(history []*machine.ServiceEvent) []*machine.ServiceEvent {
	const kept = 16

	fatal := b.kubeletError()
	if fatal == "" {
		return nil
	}

	since := b.begun
	exits := kept
	if len(history) > 0 {
		since = history[len(history)-1].GetTs().AsTime()
	}

	if b.node.hasDelays() {
		exits = min(1+int(time.Since(since)/b.node.delay(serviceRestartDelay)), kept)
	}

	return slices.Repeat([]*machine.ServiceEvent{{
		State: "Waiting", Ts: timestamppb.Now(),
		Msg: fmt.Sprintf(`Error running Containerd(kubelet), going to restart forever: task "kubelet" failed: exit code 1 (last log %q)`, klogError(fatal)),
	}}, exits)
}

// Logs serves the log of a static pod's current container, by the ID NAMESPACE/POD:CONTAINER[:ID]. Source: Talos,
// internal/pkg/containers/cri.
func (s *machineService) Logs(request *machine.LogsRequest, stream machine.MachineService_LogsServer) error {
	b := s.boot
	if request.GetId() == "controller-runtime" {
		return stream.Send(&common.Data{Bytes: []byte(b.controllerLog() + b.failureLog())})
	}

	if request.GetId() == "machined" {
		return stream.Send(&common.Data{Bytes: []byte(b.machinedLog())})
	}

	if request.GetTailLines() == 0 {
		return notSimulated("empty tails")
	}

	if request.GetDriver() != common.ContainerDriver_CRI {
		return b.serviceLog(request.GetId(), stream)
	}

	for name, p := range b.runningPods() {
		full := fmt.Sprintf("%s/%s-%s:%s:%s", systemNamespace, name, b.config().nodename(b.node), name, p.containerID)

		if strings.HasPrefix(full, request.GetId()) && strings.Contains(request.GetId(), ":") {
			line := time.Now().UTC().Format(time.RFC3339Nano) + " stderr F " + p.log

			return stream.Send(&common.Data{Bytes: []byte(line + "\n")})
		}
	}

	return status.Errorf(codes.Unknown, "container %q not found", request.GetId())
}
