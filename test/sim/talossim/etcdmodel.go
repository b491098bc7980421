// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/siderolabs/talos/pkg/machinery/api/machine"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
)

var (
	errNotRunning = errors.New("etcd is not running on this node")
	// errNoClient is the error for a call to the node's own member while it is not running. A real node returns it after
	// five seconds. Source: Talos, internal/pkg/etcd, NewLocalClient.
	errNoClient = fmt.Errorf("failed to create etcd client: error building etcd client: %w", context.DeadlineExceeded)
	// errTransfer is etcd's error for a failed leadership transfer.
	errTransfer     = errors.New("etcdserver: request timed out, leader transfer took too long")
	errNoTransferee = errors.New("cannot forfeit leadership, only one member")
)

// modelDBSize is the database size that a modeled member reports.
const modelDBSize = 64 << 10

// modelEtcd is one node's member of an etcdCluster, the in-process model that replaces real etcd.
type modelEtcd struct {
	name    string
	address string
	faults  func() Faults
	// home is the etcd cluster that the node would discover and join.
	home *etcdCluster

	mu   sync.Mutex
	self *modelMember
	// cluster is the etcd cluster that the node is a member of.
	cluster *etcdCluster
}

func newModelEtcd(home *etcdCluster, name, address string, faults func() Faults) *modelEtcd {
	return &modelEtcd{name: name, address: address, faults: faults, home: home, cluster: home}
}

func (e *modelEtcd) state() (*etcdCluster, *modelMember) {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.cluster, e.self
}

func (e *modelEtcd) member() *modelMember {
	_, m := e.state()
	return m
}

func (e *modelEtcd) own(c *etcdCluster, m *modelMember) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.cluster = c
	e.self = m
}

func (e *modelEtcd) exists() bool {
	c, m := e.state()
	c.mu.Lock()
	defer c.mu.Unlock()
	return m != nil && m.started
}

func (e *modelEtcd) id() uint64 {
	if m := e.member(); m != nil {
		return m.id
	}
	return 0
}

func (e *modelEtcd) running() bool {
	c, m := e.state()
	c.mu.Lock()
	defer c.mu.Unlock()
	return m != nil && m.up
}

func (e *modelEtcd) consents() bool {
	return e.at(func(c *etcdCluster, m *modelMember) error { return c.reads(m.id) }) == nil
}

func (e *modelEtcd) watch() <-chan struct{} {
	c, _ := e.state()
	return c.watch()
}

// bootstrap creates a new cluster without looking for other members, like a real node. If any exist, the result is a
// second, separate cluster.
func (e *modelEtcd) bootstrap(context.Context) error {
	c := e.home
	c.mu.Lock()
	if len(c.members) > 0 {
		c.mu.Unlock()
		c = newEtcdCluster()
		c.mu.Lock()
	}
	defer c.mu.Unlock()
	m := c.newMember(e.address, false)
	m.name = e.name
	m.started = true
	m.up = true
	m.caughtUp = true
	e.own(c, m)
	c.notify()
	if c != e.home {
		e.home.wakeWaiters() // waiters for this member wait on its home cluster
	}
	return nil
}

func (e *modelEtcd) start(context.Context) error {
	c, m := e.state()
	if m == nil {
		return errNotRunning
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.find(m.id) != m {
		return fmt.Errorf("member %x has been removed from the cluster", m.id)
	}
	m.up = true
	c.notify()
	return nil
}

// join adds the node's member to the etcd cluster, at most once per boot. If the member is removed before it has
// started, it stays down, like a real etcd process.
func (e *modelEtcd) join(ctx context.Context) error {
	c := e.home
	added := e.exists()
	for {
		changed := c.watch()
		if !added && !e.exists() {
			added = e.add() == nil
		}
		if m := e.member(); m != nil && (added || e.exists()) && e.advance(m) {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// add adds a member for a node with an empty data directory. An existing member with its name has lost its data and is
// removed first. An unstarted learner at its address is reused from an earlier attempt.
func (e *modelEtcd) add() error {
	c := e.home
	c.mu.Lock()
	defer c.mu.Unlock()
	voters := c.voters()
	asked := slices.IndexFunc(voters, isUp)
	if asked < 0 {
		return rpctypes.ErrTimeout
	}
	if same := slices.IndexFunc(c.members, func(m *modelMember) bool { return m.name == e.name }); same >= 0 {
		if err := c.removeMember(voters[asked].id, c.members[same].id); err != nil {
			return err
		}
	}
	m, err := c.addLearner(e.address)
	if errors.Is(err, rpctypes.ErrPeerURLExist) {
		if left := slices.IndexFunc(c.members, func(m *modelMember) bool { return m.address == e.address && m.learner && m.name == "" }); left >= 0 {
			m = c.members[left]
			err = nil
		}
	}
	if err == nil {
		e.own(c, m)
		c.notify()
	}
	return err
}

// advance moves an added etcd member through starting, catching up and promotion, as far as the injected faults allow.
func (e *modelEtcd) advance(m *modelMember) (done bool) {
	c, _ := e.state()
	faults := e.faults()
	c.mu.Lock()
	defer c.mu.Unlock()
	if faults.EtcdNeverStarts || c.find(m.id) != m {
		return false
	}
	if !m.up {
		m.name = e.name
		m.started = true
		m.up = true
		c.notify()
	}
	if m.caughtUp = !faults.EtcdNeverCatchesUp; !m.caughtUp {
		return false
	}
	return !m.learner || c.promote(m.id) == nil
}

func (e *modelEtcd) stop() {
	c, m := e.state()
	if m == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	m.up = false
	c.notify()
}

func (e *modelEtcd) wipe() error {
	e.own(e.home, nil)
	return nil
}

// at runs a call on this etcd member while it holds the cluster's lock.
func (e *modelEtcd) at(call func(c *etcdCluster, m *modelMember) error) error {
	c, m := e.state()
	if m == nil {
		return errNoClient
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !m.up {
		return errNoClient
	}
	return call(c, m)
}

// asVoter runs a call at this member unless it is a learner, which does not serve it. Source: etcd,
// server/etcdserver/api/v3rpc, isRPCSupportedForLearner.
func (e *modelEtcd) asVoter(call func(c *etcdCluster, m *modelMember) error) error {
	return e.at(func(c *etcdCluster, m *modelMember) error {
		if m.learner {
			return rpctypes.ErrGRPCNotSupportedForLearner
		}
		return call(c, m)
	})
}

// anywhere runs a call on this etcd member, or else on any running voter.
func (e *modelEtcd) anywhere(call func(c *etcdCluster, m *modelMember) error) error {
	c, m := e.state()
	c.mu.Lock()
	defer c.mu.Unlock()
	if m == nil || !m.up || m.learner {
		i := slices.IndexFunc(c.voters(), isUp)
		if i < 0 {
			return rpctypes.ErrTimeout
		}
		m = c.voters()[i]
	}
	return call(c, m)
}

func (e *modelEtcd) list(_ context.Context, local bool) (members []*machine.EtcdMember, err error) {
	where := e.anywhere
	if local {
		where = e.at
	}
	err = where(func(c *etcdCluster, m *modelMember) error {
		if m.learner {
			return rpctypes.ErrGRPCNotSupportedForLearner
		}
		if err := c.leads(m.id); err != nil {
			return err
		}
		for _, other := range c.members {
			row := &machine.EtcdMember{
				Id: other.id, Hostname: other.name, IsLearner: other.learner,
				PeerUrls: []string{peerURL(other.address)},
			}
			if other.started {
				row.ClientUrls = []string{clientURL(other.address)}
			}
			members = append(members, row)
		}
		return nil
	})
	return members, err
}

func (e *modelEtcd) healthy(_ context.Context, member *machine.EtcdMember) error {
	return e.anywhere(func(c *etcdCluster, _ *modelMember) error { return c.reads(member.GetId()) })
}

func (e *modelEtcd) status(context.Context) (status *machine.EtcdMemberStatus, err error) {
	err = e.at(func(c *etcdCluster, m *modelMember) error {
		status = &machine.EtcdMemberStatus{
			MemberId: m.id, DbSize: cmp.Or(m.size, modelDBSize), DbSizeInUse: cmp.Or(m.inUse, modelDBSize), Leader: c.leader, IsLearner: m.learner,
			RaftIndex: c.index, RaftAppliedIndex: c.index, RaftTerm: c.term,
		}
		if c.leader == 0 {
			status.Errors = append(status.Errors, "etcdserver: no leader")
		}
		for _, alarm := range c.alarms {
			status.Errors = append(status.Errors, fmt.Sprintf("memberID:%d alarm:%s", alarm.GetMemberId(), alarm.GetAlarm()))
		}
		return nil
	})
	return status, err
}

func (e *modelEtcd) alarms(context.Context) (rows []*machine.EtcdMemberAlarm, err error) {
	err = e.asVoter(func(c *etcdCluster, m *modelMember) error {
		rows = slices.Clone(c.alarms)
		return c.serves(m.id)
	})
	return rows, err
}

func (e *modelEtcd) disarm(context.Context) (rows []*machine.EtcdMemberAlarm, err error) {
	err = e.asVoter(func(c *etcdCluster, m *modelMember) error {
		if err := c.serves(m.id); err != nil {
			return err
		}
		rows = c.alarms
		c.alarms = nil
		c.notify()
		return nil
	})
	return rows, err
}

func (e *modelEtcd) remove(_ context.Context, id uint64) error {
	return e.anywhere(func(c *etcdCluster, m *modelMember) error { return c.removeMember(m.id, id) })
}

func (e *modelEtcd) forfeit(context.Context) (leader string, err error) {
	err = e.at(func(c *etcdCluster, m *modelMember) error {
		if err := c.leads(m.id); err != nil {
			return err
		}
		if len(c.members) == 1 {
			return errNoTransferee
		}
		leader, err = c.moveLeader(m.id)
		return err
	})
	return leader, err
}

func (e *modelEtcd) leave(context.Context) error {
	return e.at(func(c *etcdCluster, m *modelMember) error { return c.removeMember(m.id, m.id) })
}

// raise sets an alarm on this member.
func (e *modelEtcd) raise(_ context.Context, alarm machine.EtcdMemberAlarm_AlarmType) error {
	return e.at(func(c *etcdCluster, m *modelMember) error {
		if alarm == machine.EtcdMemberAlarm_NOSPACE && m.size == 0 {
			m.size = defaultQuota
			m.inUse = defaultQuota
		}
		raised := func(a *machine.EtcdMemberAlarm) bool { return a.GetMemberId() == m.id && a.GetAlarm() == alarm }
		if !slices.ContainsFunc(c.alarms, raised) {
			c.alarms = append(c.alarms, &machine.EtcdMemberAlarm{MemberId: m.id, Alarm: alarm})
		}
		c.notify()
		return nil
	})
}
