// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"context"
	"fmt"
	"path"

	"github.com/siderolabs/talos/pkg/machinery/api/common"
	"github.com/siderolabs/talos/pkg/machinery/api/machine"
)

// Containers lists the sandbox and the last container of each static pod. Source: Talos, internal/pkg/containers/cri.
func (s *machineService) Containers(_ context.Context, request *machine.ContainersRequest) (*machine.ContainersResponse, error) {
	if request.GetDriver() != common.ContainerDriver_CRI {
		return nil, notSimulated("Talos' own containers")
	}

	var all []*machine.ContainerInfo

	for _, p := range s.boot.runningPods() {
		id := systemNamespace + "/" + s.boot.podName(p)
		all = append(all, &machine.ContainerInfo{Id: id, PodId: id, Name: id, Uid: p.uid(), Status: "SANDBOX_READY"})

		container := &machine.ContainerInfo{Id: id + ":" + p.id + ":" + p.containerID, PodId: id, Name: p.id, Image: p.image, Status: "CONTAINER_RUNNING"}
		if p.crashes {
			container.Status = "CONTAINER_EXITED"
		}

		if p.containerID != "" {
			all = append(all, container)
		}
	}

	return &machine.ContainersResponse{Messages: []*machine.Container{{Containers: all}}}, nil
}

func (b *boot) podName(p pod) string { return p.id + "-" + b.config().nodename(b.node) }

func (p pod) uid() string { return fmt.Sprintf("%x", fingerprint(fmt.Append(nil, p.annotations()))) }

// podLogIn returns the name of the current log in a container's directory, or "". Source: Kubernetes, pkg/kubelet/kuberuntime.
func (b *boot) podLogIn(directory string) string {
	for _, p := range b.runningPods() {
		if directory == path.Join("/var/log/pods", systemNamespace+"_"+b.podName(p)+"_"+p.uid(), p.id) {
			return fmt.Sprint(p.restarts, ".log")
		}
	}

	return ""
}
