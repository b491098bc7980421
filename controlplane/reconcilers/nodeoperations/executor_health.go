// SPDX-License-Identifier: Apache-2.0

package nodeoperations

import (
	"context"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/configchange"
	"github.com/maesh-dev/ichor/internal/etcd"
	"github.com/maesh-dev/ichor/internal/workload"
)

// observeHealth checks Talos, etcd, the kubelet and the control-plane components. For a light change, Talos' own readiness covers the
// last two, because they do not restart.
func (o *operation) observeHealth(ctx context.Context) {
	if o.Unhealthy = o.Node.NotReady; o.Unhealthy != "" || o.Unreachable != "" {
		return
	}

	if o.Disruption.ControlPlane && !slices.ContainsFunc(o.safety.etcd.MembersOf(o.machine.Name), etcd.MemberState.Healthy) {
		o.Unhealthy = "its etcd member is not healthy or has not caught up"

		return
	}

	if o.State.Record.Work.Light {
		return
	}

	live, err := o.ClusterCache.GetUncachedClient(ctx, o.key)
	if err == nil {
		o.Unhealthy, err = o.kubeletProblem(ctx, live)
	}

	if err == nil && o.Unhealthy == "" && o.Disruption.ControlPlane {
		o.Unhealthy, err = o.componentProblem(ctx, live)
	}

	if err != nil {
		o.Unverifiable = "failed to read its health: " + messageOf(err)
	}
}

func (o *operation) kubeletProblem(ctx context.Context, live client.Reader) (string, error) {
	node := &corev1.Node{}
	if err := live.Get(ctx, client.ObjectKey{Name: o.machine.Status.NodeRef.Name}, node); err != nil {
		return "", err
	}

	switch work, info := &o.State.Record.Work, node.Status.NodeInfo; {
	case info.BootID != o.Node.BootID:
		return "its kubelet has not reported since the reboot", nil
	case !workload.NodeReady(node):
		return "its Node is not ready", nil
	case work.Component == configchange.Kubelet.String() && !runsImage(info.KubeletVersion, work.Images[work.Component]):
		return "its kubelet still runs " + info.KubeletVersion, nil
	default:
		return "", nil
	}
}

// runsImage reports whether a kubelet version is that of an image's tag, which may have a suffix such as -fat and a digest.
func runsImage(version, image string) bool {
	image, _, _ = strings.Cut(image, "@")

	return strings.Contains(image+"-", ":"+version+"-")
}

func (o *operation) componentProblem(ctx context.Context, live client.Reader) (string, error) {
	components, err := o.nodes.Components(ctx, o.machine.Name)
	if err != nil {
		return "", err
	}

	for _, name := range slices.Sorted(maps.Keys(components)) {
		image := components[name].Image
		if work := &o.State.Record.Work; name == work.Component {
			image = work.Images[name]
		}

		if problem, err := workload.StaticPodProblem(ctx, live, o.machine.Status.NodeRef.Name, name, components[name].Version, image); problem != "" || err != nil {
			return problem, err
		}
	}

	return "", nil
}
