// SPDX-License-Identifier: Apache-2.0

package invariants

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const (
	// askPeriod is how often the voting members are refreshed while etcd is healthy.
	askPeriod = 2 * time.Second

	// askTimeout bounds one query.
	askTimeout = 10 * time.Second

	// agreeTimeout bounds the time for members to converge and elect a leader after a step.
	agreeTimeout = 30 * time.Second

	// redundant is the minimum number of voters that tolerates one disrupted node.
	redundant = 3
)

// quorum caches the names of the voting members by ID.
type quorum struct {
	voters map[uint64]string
	asked  time.Time
}

// sampleQuorum checks that a majority of etcd voters is running. Before reporting a violation it reads the voter list
// again, because a stopped member may have left etcd. It skips clusters with fewer than three voters, which lose quorum
// in any reboot; Check verifies that those recover.
func (w *Watch) sampleQuorum(ctx context.Context) {
	w.mu.Lock()
	known := w.quorum
	w.mu.Unlock()

	nodes := w.options.Nodes()
	if len(nodes) == 0 {
		w.mu.Lock()
		w.quorum = quorum{}
		w.mu.Unlock()

		return
	}

	if time.Since(known.asked) < askPeriod && missing(known.voters, nodes) == "" {
		return
	}

	view, answered := askEtcd(ctx, nodes)

	w.mu.Lock()
	defer w.mu.Unlock()

	if answered {
		w.quorum = quorum{voters: votersOf(view), asked: time.Now()}
	}

	lost := missing(w.quorum.voters, w.options.Nodes())
	if lost == "" || ctx.Err() != nil {
		return
	}

	w.fault(Quorum, "of %d members with a vote too few run: %s do not", len(w.quorum.voters), lost)
}

// missing returns the names of the stopped etcd voters if too few are running for a quorum. Otherwise it returns an empty string.
func missing(voters map[uint64]string, nodes []*talossim.Node) string {
	if len(voters) < redundant {
		return ""
	}

	absent := maps.Clone(voters)

	// Nodes are sampled sequentially, so use two passes. Members that are down in both were down simultaneously.
	for _, node := range slices.Concat(nodes, nodes) {
		if node.EtcdRuns() {
			delete(absent, node.EtcdMemberID())
		}
	}

	if len(voters)-len(absent) > len(voters)/2 {
		return ""
	}

	return strings.Join(slices.Sorted(maps.Values(absent)), ", ")
}

// askEtcd queries the running members until a voter responds.
func askEtcd(ctx context.Context, nodes []*talossim.Node) (talossim.EtcdView, bool) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()

	for _, node := range nodes {
		if !node.EtcdRuns() {
			continue
		}

		if view, err := node.AskEtcd(ctx); err == nil && !view.Learner {
			return view, true
		}
	}

	return talossim.EtcdView{}, false
}

func votersOf(view talossim.EtcdView) map[uint64]string {
	voters := map[uint64]string{}

	for _, member := range view.Members {
		if !member.GetIsLearner() {
			voters[member.GetId()] = member.GetHostname()
		}
	}

	return voters
}

// checkAgreement waits until all running members agree on the leader and membership. Lasting disagreement means a split
// or broken cluster.
func (w *Watch) checkAgreement(ctx context.Context) error {
	last := ""

	err := wait.PollUntilContextTimeout(ctx, samplePeriod, agreeTimeout, true, func(ctx context.Context) (bool, error) {
		last = disagreement(ctx, w.options.Nodes())

		w.mu.Lock()
		defer w.mu.Unlock()

		// Stop waiting if quorum loss has already been recorded.
		lost := slices.ContainsFunc(w.faults, func(fault *Fault) bool { return fault.Invariant == Quorum })

		return last == "" || lost || w.paused[Quorum] > 0, nil
	})
	if err == nil {
		return nil
	}

	if ctx.Err() != nil {
		return ctx.Err()
	}

	w.mu.Lock()
	defer w.mu.Unlock()

	w.fault(Quorum, "%s", last)

	return nil
}

// disagreement explains why the running members do not form one cluster. It is empty if they do, or if none is running.
func disagreement(ctx context.Context, nodes []*talossim.Node) string {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()

	var (
		first   talossim.EtcdView
		teller  string
		running int
	)

	for _, node := range nodes {
		if !node.EtcdRuns() {
			continue
		}

		running++

		view, err := node.AskEtcd(ctx)

		switch {
		case err != nil:
			return err.Error()
		case view.Leader == 0:
			return fmt.Sprintf("the etcd member of %s has no leader", node.Name())
		case view.Learner:
			continue
		case teller == "":
			first = view
			teller = node.Name()
		case !maps.Equal(votersOf(first), votersOf(view)):
			return fmt.Sprintf("the etcd members of %s and %s are not of one cluster: the first knows %s, the second %s", teller, node.Name(), names(first), names(view))
		}
	}

	if running > 0 && teller == "" {
		return "no etcd member that runs has a vote"
	}

	return ""
}

func names(view talossim.EtcdView) string {
	return strings.Join(slices.Sorted(maps.Values(votersOf(view))), ", ")
}
