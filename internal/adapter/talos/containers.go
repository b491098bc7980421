// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"cmp"
	"context"
	"errors"
	"io"
	"path"
	"strconv"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/api/common"
	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	"github.com/siderolabs/talos/pkg/machinery/constants"
	"github.com/siderolabs/talos/pkg/machinery/resources/k8s"

	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
)

// APIServerCrash returns a failed check and true if the container runtime shows that a node's API server keeps exiting.
// On the only control-plane node, the pod's status cannot show that: Talos gets it from the kubelet, which needs an API
// server to authorize the request.
func (n *Nodes) APIServerCrash(ctx context.Context, machine string) (check health.Check, crashes bool) {
	_ = n.operate(ctx, machine, admin, func(ctx context.Context, s *session) error { // An error reports no crash.
		pod, container, err := s.exitedContainer(ctx, k8s.APIServerID)
		if err != nil || container == nil {
			return err
		}

		restarts, err := s.restarts(ctx, pod, container)
		if err != nil || restarts <= normalRestarts(k8s.APIServerID) {
			return err
		}

		// A pod that is being replaced has an exited container too, but its log does not end with an error.
		log := strings.TrimSpace(s.containerLog(ctx, container.GetId()))
		if log == "" || isInformational(log[strings.LastIndex(log, "\n")+1:]) {
			return nil
		}

		redact, err := s.redactor(ctx)
		if err == nil {
			check = health.Check{Name: k8s.APIServerID, Problem: k8s.APIServerID + " keeps exiting: " + quote(log, redact), Severity: health.Crashing}
			crashes = true
		}

		return err
	})

	return check, crashes
}

// exitedContainer returns a component's pod sandbox and, if all of the pod's containers have exited, one of them.
// Otherwise exited is nil. The CRI lists the sandbox as a container with the pod's ID. Source: Talos,
// internal/pkg/containers/cri.
func (s *session) exitedContainer(ctx context.Context, component string) (pod, exited *machineapi.ContainerInfo, _ error) {
	request := &machineapi.ContainersRequest{Namespace: constants.K8sContainerdNamespace, Driver: common.ContainerDriver_CRI}
	response, err := invoke(ctx, s, s.readTimeout(), s.conn.machine.Containers, request)

	for _, message := range response.GetMessages() {
		for _, container := range message.GetContainers() {
			switch {
			case container.GetPodId() != "kube-system/"+component+"-"+s.facts.nodeName:
			case container.GetId() == container.GetPodId():
				pod = container
			case container.GetStatus() == "CONTAINER_EXITED":
				exited = cmp.Or(exited, container)
			default:
				return nil, nil, nil
			}
		}
	}

	return pod, exited, err
}

// restarts returns the restart count of a pod's container, which Talos does not report. The kubelet names each log file
// after the count, as in 3.log. Source: Kubernetes, pkg/kubelet/kuberuntime, buildContainerLogsPath.
func (s *session) restarts(ctx context.Context, pod, container *machineapi.ContainerInfo) (restarts int32, _ error) {
	directory := path.Join("/var/log/pods", strings.ReplaceAll(pod.GetPodId(), "/", "_")+"_"+pod.GetUid(), container.GetName())

	err := s.list(ctx, &machineapi.ListRequest{Root: directory}, func(file *machineapi.FileInfo) {
		if count, err := strconv.ParseInt(strings.TrimSuffix(file.GetRelativeName(), ".log"), 10, 32); err == nil {
			restarts = max(restarts, int32(count))
		}
	})

	return restarts, err
}

func (s *session) list(ctx context.Context, request *machineapi.ListRequest, take func(*machineapi.FileInfo)) error {
	return s.query(ctx, func(ctx context.Context) error {
		files, err := s.conn.machine.List(ctx, request)
		if err != nil {
			return err
		}

		return receiveEach(files.Recv, take)
	})
}

func receiveEach[T any](next func() (T, error), take func(T)) error {
	for {
		switch message, err := next(); {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		default:
			take(message)
		}
	}
}
