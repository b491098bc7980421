// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/cosi-project/runtime/pkg/resource"
	"github.com/cosi-project/runtime/pkg/safe"
	"github.com/cosi-project/runtime/pkg/state"
	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	"github.com/siderolabs/talos/pkg/machinery/client"
	clientconfig "github.com/siderolabs/talos/pkg/machinery/client/config"
	"github.com/siderolabs/talos/pkg/machinery/resources/cluster"
	configres "github.com/siderolabs/talos/pkg/machinery/resources/config"
	"github.com/siderolabs/talos/pkg/machinery/resources/k8s"
	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc/codes"

	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/internal/core/hosts"
)

// Surveyed is what a running node reports to its administrator.
type Surveyed struct {
	hosts.Node

	Address string

	// Config is the active one. It holds secrets.
	Config []byte

	// Member is a control-plane node's etcd member, and Members are all that it lists.
	Member  etcd.MemberID
	Members []etcd.Member

	// Discovered are the names of the nodes that cluster discovery knows, if that is enabled.
	Discovered []string
}

// ErrNoNodes means that neither the caller nor the talosconfig lists any node.
var ErrNoNodes = errors.New("the talosconfig lists no nodes")

// Survey reads nodes as talosctl would, through the endpoints of a talosconfig, and changes nothing. An empty context
// or list of addresses selects that of the talosconfig. The error names each node that cannot be read.
func Survey(ctx context.Context, talosconfig []byte, contextName string, addresses []string) ([]Surveyed, error) {
	config, err := clientconfig.FromBytes(talosconfig)
	if err != nil {
		return nil, errors.New("the talosconfig is not valid")
	}

	contextName = cmp.Or(contextName, config.Context)

	selected := config.Contexts[contextName]
	if selected == nil {
		return nil, fmt.Errorf("the talosconfig has no context %q", contextName)
	}

	if len(addresses) == 0 {
		if addresses = selected.Nodes; len(addresses) == 0 {
			return nil, ErrNoNodes
		}
	}

	var queries errgroup.Group

	queries.SetLimit(maxConcurrentQueries)

	found := make([]Surveyed, len(addresses))
	errs := make([]error, len(addresses))

	for i, address := range addresses {
		queries.Go(func() error {
			found[i].Address = address
			if err := found[i].read(ctx, selected); err != nil {
				errs[i] = fmt.Errorf("node %s: %w", address, explainSurvey(err))
			}

			return nil
		})
	}

	_ = queries.Wait() // The errors are in errs.

	return found, errors.Join(errs...)
}

func explainSurvey(err error) error {
	switch client.StatusCode(err) {
	case codes.PermissionDenied:
		return errors.New("the talosconfig may not read the machine config: use one with the role os:admin")
	case codes.Unavailable, codes.DeadlineExceeded:
		return fmt.Errorf("is unreachable, or rejects the talosconfig: %s", messageOf(err))
	default:
		return err
	}
}

func (s *Surveyed) read(ctx context.Context, talosconfig *clientconfig.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 2*DefaultTimeout)
	defer cancel()

	options := []client.OptionFunc{client.WithConfigContext(talosconfig)}
	if len(talosconfig.Endpoints) == 0 {
		options = append(options, client.WithEndpoints(s.Address))
	}

	c, err := client.New(ctx, options...)
	if err != nil {
		return err
	}
	defer c.Close() //nolint:errcheck // Nothing was written.

	ctx = client.WithNode(ctx, s.Address)

	version, err := c.Version(ctx)
	if err != nil {
		return err
	}

	for _, message := range version.GetMessages() {
		s.Version = reportable(message.GetVersion().GetTag())
		s.Platform = reportable(message.GetPlatform().GetName())
	}

	controlPlane, err := s.readConfig(ctx, c.COSI)
	if err != nil {
		return err
	}

	if err := cmp.Or(readSystem(ctx, c.COSI, &s.Node), s.readNames(ctx, c.COSI)); err != nil || !controlPlane {
		return err
	}

	return s.readEtcd(ctx, c)
}

func (s *Surveyed) readConfig(ctx context.Context, resources state.State) (controlPlane bool, _ error) {
	get := func(id string) (*configres.MachineConfig, error) {
		return safe.StateGet[*configres.MachineConfig](ctx, resources, resource.NewMetadata(configres.NamespaceName, configres.MachineConfigType, id, resource.VersionUndefined))
	}

	active, err := get(configres.ActiveID)
	if err != nil {
		return false, err
	}

	if s.Config, err = active.Provider().Bytes(); err != nil {
		return false, errors.New("its config cannot be encoded")
	}

	// A node that booted from its disk reports no persistent config.
	if persistent, err := get(configres.PersistentID); err == nil {
		if staged, _ := persistent.Provider().Bytes(); string(staged) != string(s.Config) {
			return false, errors.New("has a config that is staged or being tried: reboot it, or wait until the try has ended")
		}
	}

	return active.Provider().Machine().Type().IsControlPlane(), nil
}

func (s *Surveyed) readNames(ctx context.Context, resources state.State) error {
	name, err := safe.StateGetByID[*k8s.Nodename](ctx, resources, k8s.NodenameID)
	if err != nil {
		return err
	}

	s.NodeName = reportable(name.TypedSpec().Nodename)

	// Discovery is optional.
	members, _ := safe.StateListAll[*cluster.Member](ctx, resources)
	for member := range members.All() {
		s.Discovered = append(s.Discovered, reportable(member.Metadata().ID()))
	}

	return nil
}

func (s *Surveyed) readEtcd(ctx context.Context, c *client.Client) error {
	status, statusErr := c.EtcdStatus(ctx)
	list, listErr := c.EtcdMemberList(ctx, &machineapi.EtcdMemberListRequest{})

	if err := cmp.Or(statusErr, listErr); err != nil {
		return fmt.Errorf("its etcd member does not respond, so repair etcd first: %s", messageOf(err))
	}

	for _, message := range status.GetMessages() {
		s.Member = etcd.MemberID(message.GetMemberStatus().GetMemberId())
	}

	s.Members = membersIn(list)

	return nil
}
