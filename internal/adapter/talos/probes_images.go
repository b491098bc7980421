// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"
	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	"google.golang.org/grpc/codes"

	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// maxSampleImages limits the registries that a probe contacts.
const maxSampleImages = 6

// SampleImages returns one image for each registry that a node's pods use, to test that registry with. It chooses the
// smallest, but none that is in Talos' system store, because startPull removes the image from there.
func (n *Nodes) SampleImages(ctx context.Context, machine string) (samples []string, err error) {
	err = n.operate(ctx, machine, admin, func(ctx context.Context, s *session) error {
		system, err := s.images(ctx, systemStore)
		if err != nil {
			return err
		}

		pods, err := s.images(ctx, podStore)
		sampled := map[string]bool{}

		for _, name := range pods {
			registry, _, _ := strings.Cut(name, "/")
			if !sampled[registry] && !slices.Contains(system, name) && len(samples) < maxSampleImages {
				sampled[registry] = true
				samples = append(samples, name)
			}
		}

		return err
	})

	return samples, err
}

// images returns the tagged images of Talos' system store if system is set, or else of the pods' store, smallest first.
//
//nolint:staticcheck // It is the only list of Talos 1.12.
func (s *session) images(ctx context.Context, system bool) ([]string, error) {
	var images []*machineapi.ImageListResponse

	err := s.query(ctx, func(ctx context.Context) error {
		stream, err := s.conn.machine.ImageList(ctx, &machineapi.ImageListRequest{Namespace: imageStore(system).GetNamespace()})
		if err != nil {
			return err
		}

		return receiveEach(stream.Recv, func(image *machineapi.ImageListResponse) {
			if strings.Contains(image.GetName(), "/") && !strings.Contains(image.GetName(), "@") {
				images = append(images, image)
			}
		})
	})

	slices.SortFunc(images, func(a, b *machineapi.ImageListResponse) int {
		return cmp.Or(cmp.Compare(a.GetSize(), b.GetSize()), cmp.Compare(a.GetName(), b.GetName()))
	})

	return xslices.Map(images, (*machineapi.ImageListResponse).GetName), err
}

// PullFailures returns the cause for each of the sample images that a node cannot start to pull before ctx expires.
func (n *Nodes) PullFailures(ctx context.Context, machine string, samples []string) (failures map[string]string, err error) {
	failures = map[string]string{}

	err = n.operate(ctx, machine, admin, func(ctx context.Context, s *session) error {
		results := make([]chan error, len(samples))
		for i, image := range samples {
			results[i] = make(chan error, 1)

			go func() { results[i] <- s.startPull(s.outgoing(ctx), image) }()
		}

		for i, image := range samples {
			switch err := <-results[i]; {
			case codeOf(err) == codes.DeadlineExceeded:
				failures[image] = "no response in time"
			case err != nil:
				failures[image] = prose.RootCause(messageOf(err))
			}
		}

		return nil
	})

	return failures, err
}

// startPull tests a registry by starting to pull a pod's image from it. Talos does not contact the registry for an
// image that the target store already has, so the pull goes to the system store instead of the pods' store. It is
// canceled at the first progress message, which shows that the registry has served the manifest. Source: Talos,
// internal/app/images and internal/pkg/containers/image.
func (s *session) startPull(ctx context.Context, image string) error {
	service := machineapi.NewImageServiceClient(s.conn.grpc)
	store := imageStore(systemStore)

	remove := func() error {
		_, err := service.Remove(ctx, &machineapi.ImageServiceRemoveRequest{Containerd: store, ImageRef: image})

		return err
	}

	// An earlier test may have left the image in the store. The call also detects Talos 1.12, which lacks this API.
	if codeOf(remove()) == codes.Unimplemented {
		return s.reachRegistry(ctx, image)
	}

	pulling, cancel := context.WithCancel(ctx)

	stream, err := service.Pull(pulling, &machineapi.ImageServicePullRequest{Containerd: store, ImageRef: image})
	if err == nil {
		_, err = stream.Recv()
	}

	cancel()

	_ = remove() // A small image can arrive before its pull is canceled.

	return err
}

// reachRegistry tests a registry on Talos 1.12 by pulling a digest that does not exist, so NotFound means success. That
// version cannot remove an image, so a real pull would contact the registry only once.
func (s *session) reachRegistry(ctx context.Context, image string) error {
	absent := image + "@sha256:" + strings.Repeat("0", 64)

	//nolint:staticcheck // It is the only pull of Talos 1.12.
	_, err := s.conn.machine.ImagePull(ctx, &machineapi.ImagePullRequest{Namespace: imageStore(systemStore).GetNamespace(), Reference: absent})
	if codeOf(err) == codes.NotFound {
		return nil
	}

	return err
}
