// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"context"
	"errors"
	"strings"

	"github.com/blang/semver/v4"
	"github.com/siderolabs/talos/pkg/machinery/api/common"
	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	etcdres "github.com/siderolabs/talos/pkg/machinery/resources/etcd"
	"github.com/siderolabs/talos/pkg/machinery/resources/k8s"

	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// DefaultImages returns a Talos release's default images, as read from a node. It is empty unless the node is ready and
// runs that release. A worker yields only the pause image, and images that the config overrides are omitted.
func (n *Nodes) DefaultImages(ctx context.Context, machine, release string) (version.Images, error) {
	node, err := n.Probe(ctx, machine)
	if err != nil || node.Version != release || node.NotReady != "" {
		return nil, err
	}

	notOverridden, err := machineconfig.ImagesLeftToTalos(node.Active)
	if err != nil {
		return nil, err
	}

	var used version.Images

	err = n.operate(ctx, machine, admin, func(ctx context.Context, s *session) (err error) {
		used, err = s.usedImages(ctx)

		return err
	})

	defaults := version.Images{}

	for _, image := range notOverridden {
		if used[image] != "" {
			defaults[image] = used[image]
		}
	}

	return defaults, err
}

func (s *session) usedImages(ctx context.Context) (version.Images, error) {
	pause, pauseErr := s.newestPauseImage(ctx)
	used := version.Images{version.PauseImage: pause}

	etcdErr := read(ctx, s, etcdres.NewSpec(etcdres.NamespaceName, etcdres.SpecID), func(r *etcdres.Spec) { used[version.EtcdImage] = r.TypedSpec().Image })
	manifestsErr := read(ctx, s, k8s.NewBootstrapManifestsConfig(), func(r *k8s.BootstrapManifestsConfig) {
		spec := r.TypedSpec()
		used[version.CoreDNSImage] = spec.CoreDNSImage
		used[version.FlannelImage] = spec.FlannelImage
		used[version.NetworkPoliciesImage] = spec.FlannelKubeNetworkPoliciesImage
	})

	return used, errors.Join(pauseErr, etcdErr, manifestsErr)
}

// newestPauseImage returns the CRI's pause image with the highest version. No resource names the one in use.
func (s *session) newestPauseImage(ctx context.Context) (reference string, _ error) {
	var newest semver.Version

	err := s.query(ctx, func(ctx context.Context) error {
		//nolint:staticcheck // It is the only list of Talos 1.12.
		stream, err := s.conn.machine.ImageList(ctx, &machineapi.ImageListRequest{Namespace: common.ContainerdNamespace_NS_CRI})
		if err != nil {
			return err
		}

		return receiveEach(stream.Recv, func(image *machineapi.ImageListResponse) {
			tag, isPause := strings.CutPrefix(image.GetName(), string(version.PauseImage)+":")
			if parsed, tagErr := semver.ParseTolerant(tag); isPause && tagErr == nil && parsed.GT(newest) {
				newest = parsed
				reference = image.GetName()
			}
		})
	})

	return reference, err
}
