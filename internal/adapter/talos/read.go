// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/cosi-project/runtime/pkg/resource"
	"github.com/cosi-project/runtime/pkg/resource/meta"
	"github.com/cosi-project/runtime/pkg/safe"
	"github.com/cosi-project/runtime/pkg/state"
	configres "github.com/siderolabs/talos/pkg/machinery/resources/config"
	"github.com/siderolabs/talos/pkg/machinery/resources/hardware"
	"github.com/siderolabs/talos/pkg/machinery/resources/k8s"
	"github.com/siderolabs/talos/pkg/machinery/resources/network"
	runtimeres "github.com/siderolabs/talos/pkg/machinery/resources/runtime"
	timeres "github.com/siderolabs/talos/pkg/machinery/resources/time"
	"golang.org/x/sync/errgroup"
	"google.golang.org/protobuf/types/known/emptypb"
)

// readFacts reads the node's identity and status concurrently. withDetails adds readDetails, which costs more calls.
func (s *session) readFacts(ctx context.Context, withDetails bool) (facts, error) {
	var (
		f     facts
		reads errgroup.Group
	)

	reads.Go(func() error {
		response, err := invoke(ctx, s, s.readTimeout(), s.conn.machine.Version, &emptypb.Empty{})
		if messages := response.GetMessages(); len(messages) > 0 {
			f.version = messages[0].GetVersion().GetTag()
			f.platform = messages[0].GetPlatform().GetName()
		}

		return err
	})
	reads.Go(func() error { return s.readStatus(ctx, &f) })
	reads.Go(func() error { return s.readBootID(ctx, &f) })
	reads.Go(func() error {
		return read(ctx, s, k8s.NewNodename(k8s.NamespaceName, k8s.NodenameID), func(r *k8s.Nodename) { f.nodeName = r.TypedSpec().Nodename })
	})
	reads.Go(func() error {
		return read(ctx, s, configres.NewMachineType(), func(r *configres.MachineType) { f.controlPlane = r.MachineType().IsControlPlane() })
	})

	if withDetails {
		reads.Go(func() error { return s.readDetails(ctx, &f.details) })
	}

	err := reads.Wait()

	return f, err
}

// readDetails reads the node's hostname, addresses, system UUID and time sync state, unless into already has them.
func (s *session) readDetails(ctx context.Context, into *details) error {
	if into.known {
		return nil
	}

	*into = details{}

	var reads errgroup.Group

	reads.Go(func() error {
		return read(ctx, s, network.NewHostnameStatus(network.NamespaceName, network.HostnameID), func(r *network.HostnameStatus) { into.hostname = r.TypedSpec().Hostname })
	})
	reads.Go(func() error {
		return read(ctx, s, network.NewNodeAddress(network.NamespaceName, network.NodeAddressCurrentID), func(r *network.NodeAddress) {
			for _, prefix := range r.TypedSpec().Addresses {
				into.addresses = append(into.addresses, prefix.Addr().Unmap())
			}
		})
	})
	reads.Go(func() error {
		return read(ctx, s, hardware.NewSystemInformation(hardware.SystemInformationID), func(r *hardware.SystemInformation) { into.uuid = r.TypedSpec().UUID })
	})
	reads.Go(func() error {
		return read(ctx, s, timeres.NewStatus(), func(r *timeres.Status) { into.timeSynced = new(r.TypedSpec().Synced) })
	})

	err := reads.Wait()
	into.known = err == nil

	return err
}

func (s *session) readStatus(ctx context.Context, into *facts) error {
	into.stage = ""
	into.ready = false
	into.unmet = nil

	return read(ctx, s, runtimeres.NewMachineStatus(), func(r *runtimeres.MachineStatus) {
		into.booted = r.Metadata().Created()
		into.stage = r.TypedSpec().Stage.String()
		into.ready = r.TypedSpec().Status.Ready
		for _, unmet := range r.TypedSpec().Status.UnmetConditions {
			into.unmet = append(into.unmet, Unmet{Name: unmet.Name, Reason: unmet.Reason})
		}
	})
}

func (s *session) readBootID(ctx context.Context, into *facts) error {
	err := read(ctx, s, runtimeres.NewBootID(), func(r *runtimeres.BootID) { into.bootID = r.TypedSpec().BootID })
	if errors.Is(err, ErrRefused) || errors.Is(err, ErrUnsupported) {
		return nil // Talos before 1.14 does not have it
	}

	return err
}

// read passes a resource to take, or does nothing if it does not exist.
func read[T resource.Resource](ctx context.Context, s *session, wanted T, take func(T)) error {
	return s.query(ctx, func(ctx context.Context) error {
		found, err := safe.StateGet[T](ctx, s.conn.state, wanted.Metadata())

		switch {
		case state.IsNotFoundError(err):
			return nil
		case err != nil:
			return err
		}

		take(found)

		return nil
	})
}

// readAll returns all resources of a type, or none after an error.
func readAll[T meta.ResourceWithRD](ctx context.Context, s *session) (all []T, _ error) {
	err := s.query(ctx, func(ctx context.Context) error {
		list, err := safe.StateListAll[T](ctx, s.conn.state)
		all = slices.Collect(list.All())

		return err
	})

	return all, err
}

// observe reads the rest of the node's state and records failed reads as gaps. If the deadline expires, it reports the
// node as slow and discards the partial result.
func (s *session) observe(ctx context.Context) Node {
	node := s.readNode(ctx)

	if until, bounded := ctx.Deadline(); ctx.Err() != nil || (bounded && time.Until(until) < deadlineMargin) {
		return unobserved(s.m.Name, classify(ctx, context.DeadlineExceeded, s.conn.trace.failure(), s.route))
	}

	return node
}

// deadlineMargin is how early a node may report an exceeded deadline, because the propagated timeout is rounded.
const deadlineMargin = 50 * time.Millisecond

func (s *session) readNode(ctx context.Context) Node {
	f := s.facts
	node := Node{
		Machine: s.m.Name, Address: s.route.String(), Host: s.route.host(), Version: f.version,
		Hostname: f.hostname, NodeName: f.nodeName, SystemUUID: f.uuid, BootID: f.bootID, ControlPlane: f.controlPlane,
		Stage: f.stage, Ready: f.ready, Unmet: f.unmet, TimeSynced: f.timeSynced,
		proof: s.proof, addresses: f.addresses,
	}

	var (
		servicesErr, podsErr, wantedErr error
		reads                           sync.WaitGroup
	)

	reads.Go(func() { node.Services, servicesErr = s.readServices(ctx) })

	if f.controlPlane {
		reads.Go(func() { wantedErr = s.readWantedPods(ctx, &node) })
		reads.Go(func() {
			// Once the kubelet's certificate has expired, Talos only has the last pod status that it could read.
			if expires := s.kubeletCertificateExpires(ctx); !expires.IsZero() && expires.Before(time.Now()) {
				node.KubeletCertificateExpired = true

				return
			}

			node.StaticPods, podsErr = s.readStaticPods(ctx)
			node.PodsKnown = podsErr == nil

			if node.PodsKnown && len(node.StaticPods) == 0 {
				podsErr = read(ctx, s, runtimeres.NewDiagnostic(runtimeres.NamespaceName, "kubelet-csr"), func(*runtimeres.Diagnostic) { node.KubeletCSRPending = true })
			}
		})
	}

	reads.Wait()

	node.recordGap("its services", servicesErr)
	node.recordGap("its static pods", cmp.Or(podsErr, wantedErr))
	s.quoteErrors(ctx, &node)

	if !f.controlPlane {
		return node
	}

	s.observeEtcd(ctx, &node)

	// A node that was identified only by address is another Machine's if it runs that Machine's etcd member.
	if owner := s.nodes.ownerOfMember(s.m, node.Etcd.Self); owner != "" && s.proof < byUUID {
		return unobserved(s.m.Name, &nodeError{ErrAnotherNode, fmt.Sprintf("the node of Machine %s responded: it is etcd member %s", owner, node.Etcd.Self)})
	}

	return node
}

func (n *Node) recordGap(what string, err error) {
	if err != nil {
		n.Gaps = append(n.Gaps, fmt.Sprintf("%s: %s", what, asNodeError(err).message))
	}
}

// asNodeError returns the classified error in err, or classifies it as ErrFailed.
func asNodeError(err error) *nodeError {
	if classified, ok := errors.AsType[*nodeError](err); ok {
		return classified
	}

	return &nodeError{ErrFailed, messageOf(err)}
}
