// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/api/common"
	"github.com/siderolabs/talos/pkg/machinery/api/machine"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/maesh-dev/ichor/internal/core/version"
)

// imageStore is one namespace of one of a node's two containerd instances.
type imageStore struct {
	driver    common.ContainerDriver
	namespace common.ContainerdNamespace
}

var (
	// podImages holds the images of pods.
	podImages = imageStore{common.ContainerDriver_CRI, common.ContainerdNamespace_NS_CRI}
	// systemImages holds the kubelet and etcd images.
	systemImages = imageStore{common.ContainerDriver_CRI, common.ContainerdNamespace_NS_SYSTEM}
)

// imageKey identifies an image on a node.
type imageKey struct {
	store imageStore
	name  string
}

// absentDigest is a digest that no image has.
var absentDigest = "@sha256:" + strings.Repeat("0", 64)

// storeOf validates the containerd instance of a request. Source: Talos, internal/app/internal/ctrhelper.
func storeOf(instance *common.ContainerdInstance) (imageStore, error) {
	store := imageStore{instance.GetDriver(), instance.GetNamespace()}
	switch {
	case store.namespace == common.ContainerdNamespace_NS_UNKNOWN:
		return store, status.Errorf(codes.InvalidArgument, "invalid containerd namespace %s", store.namespace)
	case store.driver == common.ContainerDriver_CONTAINERD && store.namespace == common.ContainerdNamespace_NS_CRI:
		return store, status.Error(codes.InvalidArgument, "cannot use CRI namespace with containerd driver")
	}
	return store, nil
}

// pinned returns a reference as repository@digest. The digest of a tag is the hash of the reference.
func pinned(ref string) string {
	repository, digest, found := strings.Cut(ref, "@")
	if !found {
		digest = fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(ref)))
	}
	if i := strings.LastIndex(repository, ":"); i > strings.LastIndex(repository, "/") {
		repository = repository[:i]
	}
	return repository + "@" + digest
}

// pull stores an image under its tag and its digest, using the registry mirrors of config. It skips images that are present.
func (n *Node) pull(store imageStore, ref string, config *nodeConfig) error {
	unreachable := n.dialRegistry(config, ref)
	n.mu.Lock()
	defer n.mu.Unlock()
	switch {
	case ref == "":
		return status.Error(codes.InvalidArgument, "image reference is empty")
	case n.images[imageKey{store, ref}] != "":
		return nil
	case unreachable != nil:
		return status.Errorf(codes.Unknown, "failed to resolve reference %q: %v", ref, unreachable)
	case !n.world.hasImage(ref), strings.HasSuffix(ref, absentDigest), n.faults.ImageMissing != "" && strings.Contains(ref, n.faults.ImageMissing):
		return status.Errorf(codes.NotFound, "error pulling image: failed to resolve reference %q: not found", ref)
	case n.faults.PullFails != "":
		return status.Error(codes.Unknown, n.faults.PullFails)
	}
	for _, name := range []string{ref, pinned(ref)} {
		n.images[imageKey{store, name}] = ref
	}
	n.broken.Store(ref, n.faults.RegistryServesBroken != "" && strings.Contains(ref, n.faults.RegistryServesBroken))
	return nil
}

// isBroken reports whether the node's copy of an image exits at once.
func (n *Node) isBroken(ref string) bool {
	broken, _ := n.broken.Load(ref)
	return broken == true
}

// sandboxSetting matches the pause image in containerd's config.
var sandboxSetting = regexp.MustCompile(`sandbox = "(.+)"`)

// pullForPod pulls the pause image and an image through the CRI, which before Talos 1.14 reads registry settings only
// at boot. Source: Talos, v1alpha1 runtime, CanApplyImmediate; internal/app/machined/pkg/controllers/cri/service.go.
func (b *boot) pullForPod(ref string) error {
	config := b.initial
	if b.image.version.Contract().AtLeast(14) {
		config = b.config()
	}
	pause := b.image.defaults()[version.PauseImage]
	for _, document := range config.CRICustomizationConfigs() {
		if match := sandboxSetting.FindStringSubmatch(document.Content()); match != nil {
			pause = match[1]
		}
	}
	if err := b.node.pull(podImages, pause, config); err != nil {
		return err
	}
	if b.node.isBroken(pause) {
		return status.Error(codes.Unknown, "failed to start sandbox container")
	}
	return b.node.pull(podImages, ref, config)
}

// hasKubeletImage pulls the kubelet image if necessary and reports whether it is present.
func (b *boot) hasKubeletImage(c *nodeConfig) bool {
	kubelet := c.K8sKubeletConfig()
	return kubelet == nil || b.node.pull(systemImages, kubelet.Image(), c) == nil
}

// pulledInstaller looks up an installer image by tag or digest.
func (n *Node) pulledInstaller(instance *common.ContainerdInstance, name string) (osImage, error) {
	store, err := storeOf(instance)
	if err != nil {
		return osImage{}, err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	ref := n.images[imageKey{store, name}]
	if ref == "" {
		return osImage{}, fmt.Errorf("installer image %q not found in containerd store", name)
	}
	return parseImage(ref)
}

// imageService implements ImageService, which was added in Talos 1.13.
type imageService struct {
	machine.UnimplementedImageServiceServer

	boot *boot
}

// Pull streams progress and then the image's name as repository@digest. Source: Talos, internal/app/images.
func (s *imageService) Pull(request *machine.ImageServicePullRequest, stream machine.ImageService_PullServer) error {
	ref := request.GetImageRef()
	remark(stream.Context()).say("image=%s", ref)
	store, err := storeOf(request.GetContainerd())
	if err != nil {
		return err
	}
	if err := s.boot.node.pull(store, ref, s.boot.config()); err != nil {
		return err
	}
	progress := &machine.ImageServicePullProgress{
		LayerId: "layer", Progress: &machine.ImageServicePullLayerProgress{Status: machine.ImageServicePullLayerProgress_EXTRACT_COMPLETE},
	}
	if err := stream.Send(&machine.ImageServicePullResponse{Response: &machine.ImageServicePullResponse_PullProgress{PullProgress: progress}}); err != nil {
		return err
	}
	return stream.Send(&machine.ImageServicePullResponse{Response: &machine.ImageServicePullResponse_Name{Name: pinned(ref)}})
}

// Remove deletes one name of an image.
func (s *imageService) Remove(_ context.Context, request *machine.ImageServiceRemoveRequest) (*emptypb.Empty, error) {
	store, err := storeOf(request.GetContainerd())
	if err != nil {
		return nil, err
	}
	n := s.boot.node
	key := imageKey{store, request.GetImageRef()}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.images[key] == "" {
		return nil, status.Errorf(codes.NotFound, "image %s not found", key.name)
	}
	delete(n.images, key)
	return &emptypb.Empty{}, nil
}

// ImageList lists the names in a namespace of the CRI's containerd.
func (s *machineService) ImageList(request *machine.ImageListRequest, stream machine.MachineService_ImageListServer) error {
	n := s.boot.node
	n.mu.Lock()
	keys := slices.Collect(maps.Keys(n.images))
	n.mu.Unlock()
	for _, key := range keys {
		if key.store != (imageStore{common.ContainerDriver_CRI, request.GetNamespace()}) {
			continue
		}
		if err := stream.Send(&machine.ImageListResponse{Name: key.name}); err != nil {
			return err
		}
	}
	return nil
}

// ImagePull is the only pull API of Talos 1.12. It always uses the CRI's containerd.
func (s *machineService) ImagePull(ctx context.Context, request *machine.ImagePullRequest) (*machine.ImagePullResponse, error) {
	remark(ctx).say("image=%s", request.GetReference())
	store, err := storeOf(&common.ContainerdInstance{Driver: common.ContainerDriver_CRI, Namespace: request.GetNamespace()})
	if err != nil {
		return nil, err
	}
	return &machine.ImagePullResponse{Messages: []*machine.ImagePull{{}}}, s.boot.node.pull(store, request.GetReference(), s.boot.config())
}
