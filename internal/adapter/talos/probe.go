// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	cosiapi "github.com/cosi-project/runtime/api/v1alpha1"
	"github.com/siderolabs/gen/xslices"
	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	configapi "github.com/siderolabs/talos/pkg/machinery/api/resource/config"
	configres "github.com/siderolabs/talos/pkg/machinery/resources/config"
	runtimeres "github.com/siderolabs/talos/pkg/machinery/resources/runtime"
	"golang.org/x/sync/errgroup"
	"google.golang.org/protobuf/proto"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
)

// Probe reads what node operations need to know about a node. Unless it follows another call with Sharing, it uses a
// new connection, and so also proves that the node accepts one.
func (n *Nodes) Probe(ctx context.Context, machine string) (nodeops.Node, error) {
	var (
		node  nodeops.Node
		image bootedImage
	)

	err := n.operate(ctx, machine, admin, func(ctx context.Context, s *session) error {
		node.Version = s.facts.version
		node.Platform = s.facts.platform
		node.GoingDown = s.facts.goingDown()
		node.NotReady = s.facts.notReady()
		node.AwaitsComponents = s.facts.awaitsComponents()
		node.NodeName = s.facts.nodeName
		node.Address = s.route.host()

		var reads errgroup.Group

		reads.Go(func() (err error) { node.BootID, err = s.bootID(ctx); return err })
		reads.Go(func() (err error) { node.Active, node.Persistent, err = s.configs(ctx); return err })
		reads.Go(func() (err error) { image, err = s.bootedImage(ctx); return err })
		reads.Go(func() error { return s.readVolumes(ctx, &node) })
		reads.Go(func() error { node.KubeletCertificateExpires = s.kubeletCertificateExpires(ctx); return nil })

		return reads.Wait()
	})
	if err != nil {
		return nodeops.Node{}, err
	}

	node.Schematic = image.schematic
	node.SchematicYAML = image.schematicYAML
	node.Extensions = slices.Clone(image.extensions)
	node.SecureBoot = image.secureBoot
	node.UKI = image.uki

	return node, nil
}

func (f facts) goingDown() bool {
	return f.stage != runtimeres.MachineStageRunning.String() && f.stage != runtimeres.MachineStageBooting.String()
}

// awaitsComponents reports whether only the control-plane components keep the node from being ready, and no static pod
// of the user's. Source: Talos, staticPodsCheck in controllers/runtime/machine_status.go.
func (f facts) awaitsComponents() bool {
	if len(f.unmet) != 1 || f.unmet[0].Name != podsCheck || f.stage != StageRunning {
		return false
	}

	return !slices.ContainsFunc(strings.Split(f.unmet[0].Reason, ", "), func(problem string) bool {
		return !slices.ContainsFunc(components, func(component string) bool { return strings.HasPrefix(problem, "kube-system/"+component+"-") })
	})
}

// notReady returns why the node is not ready, or "". It omits Talos' reasons, which may change with every probe.
func (f facts) notReady() string {
	unmet := xslices.Map(f.unmet, func(condition Unmet) string { return condition.Name })
	slices.Sort(unmet)

	switch {
	case len(unmet) > 0:
		return "Talos reports unmet conditions: " + strings.Join(slices.Compact(unmet), ", ")
	case !f.ready || f.stage != runtimeres.MachineStageRunning.String():
		return "Talos is in stage " + f.stage
	default:
		return ""
	}
}

// bootID returns the node's boot ID. Talos before 1.14 has no resource for it, so the kernel's file is read there.
func (s *session) bootID(ctx context.Context) (string, error) {
	if s.facts.bootID != "" {
		return s.facts.bootID, nil
	}

	return s.readFile(ctx, "/proc/sys/kernel/random/boot_id")
}

// readFile returns the trimmed content of a file on the node. An empty file is an error.
func (s *session) readFile(ctx context.Context, path string) (string, error) {
	var content strings.Builder

	err := s.query(ctx, func(ctx context.Context) error {
		stream, err := s.conn.machine.Read(ctx, &machineapi.ReadRequest{Path: path})
		if err != nil {
			return err
		}

		if err := receive(&content, stream); err != nil || content.Len() > 0 {
			return err
		}

		return io.EOF
	})

	return strings.TrimSpace(content.String()), err
}

// configs returns the node's configs. A node that booted from its disk reports no persistent config.
func (s *session) configs(ctx context.Context) (active, persistent []byte, err error) {
	if active, err = s.config(ctx, configres.ActiveID); err != nil {
		return nil, nil, err
	}

	if persistent, err = s.config(ctx, configres.PersistentID); errors.Is(err, ErrNotFound) {
		return active, nil, nil
	}

	return active, persistent, err
}

// config returns a config without decoding it.
func (s *session) config(ctx context.Context, id string) ([]byte, error) {
	spec := &configapi.MachineConfigSpec{}

	err := s.query(ctx, func(ctx context.Context) error {
		response, err := cosiapi.NewStateClient(s.conn.grpc).Get(ctx,
			&cosiapi.GetRequest{Namespace: configres.NamespaceName, Type: configres.MachineConfigType, Id: id})
		if err != nil {
			return err
		}

		if err := proto.Unmarshal(response.GetResource().GetSpec().GetProtoSpec(), spec); err != nil {
			return err
		}

		if err := yamlsyntax.CheckAliases(spec.GetYamlMarshalled()); err != nil {
			return fmt.Errorf("the node's config: %w", err)
		}

		return nil
	})

	return spec.GetYamlMarshalled(), err
}
