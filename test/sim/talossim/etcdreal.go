// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"context"
	"crypto/tls"
	stdx509 "crypto/x509"
	"errors"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/siderolabs/crypto/x509"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/maesh-dev/ichor/internal/adapter/process"
	"github.com/maesh-dev/ichor/test/tools"
)

const (
	// etcdInterval is the retry interval of a joining member.
	etcdInterval = 100 * time.Millisecond
	// etcdTimeout bounds a call; without a quorum etcd itself gives up after seven seconds.
	etcdTimeout = 8 * time.Second
	// componentGrace is how long a component may take to exit when its node goes down, gracefully or not.
	componentGrace = 2 * time.Second
)

// realEtcd is a real etcd process that uses the certificates from the machine config.
type realEtcd struct {
	path    string
	dir     string
	name    string
	address string
	ca      *x509.PEMEncodedCertificateAndKey
	args    map[string][]string
	faults  func() Faults
	// peers are the addresses of the other nodes that could be members.
	peers func() []string

	// starting is held while the process starts, because a join may race with a bootstrap.
	starting sync.Mutex

	mu       sync.Mutex
	proc     *process.Process
	memberID uint64
	// agrees is true if the last health probe succeeded. changed is closed and replaced when agrees or proc changes.
	agrees  bool
	changed chan struct{}
	// release stops the goroutine that restarts the etcd process. That goroutine closes kept when it ends.
	release context.CancelFunc
	kept    chan struct{}
}

func (e *realEtcd) dataDir() string { return filepath.Join(e.dir, "etcd") }

func (e *realEtcd) exists() bool {
	_, err := os.Stat(filepath.Join(e.dataDir(), "member"))
	return err == nil
}

func (e *realEtcd) id() uint64 {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.memberID
}

func (e *realEtcd) running() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.proc != nil && !e.proc.Ended()
}

// started reports whether the member should be running. If its process has exited, it is restarted.
func (e *realEtcd) started() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.proc != nil
}

func clientURL(address string) string { return "https://" + net.JoinHostPort(address, "2379") }
func peerURL(address string) string   { return "https://" + net.JoinHostPort(address, "2380") }

// certificates writes etcd's server and client certificates, and returns the CA file.
func (e *realEtcd) certificates() (ca string, err error) {
	if err := os.MkdirAll(e.dir, 0o700); err != nil {
		return "", err
	}
	ca = filepath.Join(e.dir, "etcd-ca.crt")
	if err := os.WriteFile(ca, e.ca.Crt, 0o600); err != nil {
		return "", err
	}
	both := []stdx509.ExtKeyUsage{stdx509.ExtKeyUsageServerAuth, stdx509.ExtKeyUsageClientAuth}
	names := []string{e.name, "localhost"}
	for _, file := range []string{"etcd-server", "etcd-peer"} {
		if err := writePair(e.ca, e.dir, file, e.name, names, []string{e.address, "127.0.0.1"}, both); err != nil {
			return "", err
		}
	}
	return ca, nil
}

// run starts the process, and keeps it running until stop.
func (e *realEtcd) run(ctx context.Context, state, initialCluster string) error {
	e.starting.Lock()
	defer e.starting.Unlock()
	if e.started() {
		return nil
	}
	proc, err := e.launch(ctx, state, initialCluster)
	if err != nil {
		return err
	}
	ctx, release := context.WithCancel(ctx)
	kept := make(chan struct{})
	e.mu.Lock()
	e.proc = proc
	e.release = release
	e.kept = kept
	e.mu.Unlock()
	go func() {
		defer close(kept)
		e.keep(ctx, proc)
	}()
	return nil
}

// launch starts the process and learns the member's ID.
func (e *realEtcd) launch(ctx context.Context, state, initialCluster string) (*process.Process, error) {
	ca, err := e.certificates()
	if err != nil {
		return nil, err
	}
	args := map[string][]string{
		"name": {e.name}, "data-dir": {e.dataDir()},
		"listen-client-urls": {clientURL(e.address)}, "advertise-client-urls": {clientURL(e.address)},
		"listen-peer-urls": {peerURL(e.address)}, "initial-advertise-peer-urls": {peerURL(e.address)},
		"initial-cluster": {initialCluster}, "initial-cluster-state": {state},
		"client-cert-auth": {"true"}, "trusted-ca-file": {ca},
		"cert-file": {filepath.Join(e.dir, "etcd-server.crt")}, "key-file": {filepath.Join(e.dir, "etcd-server.key")},
		"peer-client-cert-auth": {"true"}, "peer-trusted-ca-file": {ca},
		"peer-cert-file": {filepath.Join(e.dir, "etcd-peer.crt")}, "peer-key-file": {filepath.Join(e.dir, "etcd-peer.key")},
		// Disable fsync for speed, because the data need not survive a crash of the test host.
		"unsafe-no-fsync": {"true"}, "log-level": {"warn"},
	}
	return process.Start(ctx, e.dir, process.Program{
		Name: "etcd", Path: e.path, Args: flags(withExtra(etcdService, args, e.args)), Grace: componentGrace,
		Ready: func(ctx context.Context) error {
			id, err := e.ownID(ctx)
			if err == nil {
				e.mu.Lock()
				e.memberID = id
				e.mu.Unlock()
			}
			return err
		},
	})
}

// ownID asks this etcd member for its ID. The member responds even without a leader or as a learner.
func (e *realEtcd) ownID(ctx context.Context) (uint64, error) {
	var id uint64
	err := e.with(ctx, []string{e.address}, func(ctx context.Context, c *clientv3.Client) error {
		response, err := c.Status(ctx, clientURL(e.address))
		if err == nil {
			id = response.Header.MemberId
		}
		return err
	})
	return id, err
}

func (e *realEtcd) bootstrap(ctx context.Context) error {
	return e.run(ctx, "new", e.alone())
}

func (e *realEtcd) start(ctx context.Context) error {
	return e.run(ctx, "existing", e.alone())
}

// alone returns the --initial-cluster flag for a member with data. The data takes precedence, so the flag only has to
// be well formed.
func (e *realEtcd) alone() string { return e.name + "=" + peerURL(e.address) }

func (e *realEtcd) join(ctx context.Context) error {
	ticker := time.NewTicker(etcdInterval)
	defer ticker.Stop()
	var rows []*etcdserverpb.Member
	for {
		done, err := e.tryJoin(ctx, &rows)
		if done {
			return nil
		}
		if err != nil && ctx.Err() != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-ticker.C:
		}
	}
}

// bootstrapped reports whether the member has data. It waits for a start that is in progress, which creates the data
// before the member runs.
func (e *realEtcd) bootstrapped() bool {
	e.starting.Lock()
	defer e.starting.Unlock()
	return e.exists()
}

// tryJoin takes the next step toward making the etcd member a voter. It adds the member once per boot, and keeps the
// resulting member list in rows for later calls.
func (e *realEtcd) tryJoin(ctx context.Context, rows *[]*etcdserverpb.Member) (done bool, err error) {
	if e.started() {
		if e.faults().EtcdNeverCatchesUp {
			return false, nil
		}
		err := e.anywhere(ctx, func(ctx context.Context, c *clientv3.Client) error {
			_, err := c.MemberPromote(ctx, e.id())
			return err
		})
		return err == nil || errors.Is(err, rpctypes.ErrMemberNotLearner), err
	}
	if e.bootstrapped() {
		return true, nil
	}
	if *rows == nil {
		*rows, err = e.add(ctx)
	}
	if err != nil || e.faults().EtcdNeverStarts {
		return false, err
	}
	var initial []string
	for _, m := range *rows {
		name := m.Name
		if slices.Contains(m.PeerURLs, peerURL(e.address)) {
			name = e.name
		}
		for _, url := range m.PeerURLs {
			initial = append(initial, name+"="+url)
		}
	}
	return false, e.run(ctx, "existing", strings.Join(initial, ","))
}

// add adds a member for a node with an empty data directory, and returns the list. An existing member with its name has
// lost its data and is removed first. An unstarted learner at its address is reused from an earlier attempt. Source:
// Talos, internal/app/machined/pkg/system/services/etcd.go, addMember.
func (e *realEtcd) add(ctx context.Context) (rows []*etcdserverpb.Member, err error) {
	err = e.with(ctx, e.peers(), func(ctx context.Context, c *clientv3.Client) error {
		list, err := c.MemberList(ctx)
		if err != nil {
			return err
		}
		for _, m := range list.Members {
			if m.Name == e.name {
				if _, err := c.MemberRemove(ctx, m.ID); err != nil {
					return err
				}
			}
		}
		added, err := c.MemberAddAsLearner(ctx, []string{peerURL(e.address)})
		if err == nil {
			rows = added.Members
			return nil
		}
		left := func(m *etcdserverpb.Member) bool {
			return slices.Equal(m.PeerURLs, []string{peerURL(e.address)}) && m.IsLearner && m.Name == ""
		}
		if errors.Is(err, rpctypes.ErrPeerURLExist) && slices.ContainsFunc(list.Members, left) {
			rows = list.Members
			return nil
		}
		return err
	})
	return rows, err
}

func (e *realEtcd) wipe() error {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.memberID = 0
	return os.RemoveAll(e.dataDir())
}

// with runs a function with an etcd client for the given nodes.
func (e *realEtcd) with(ctx context.Context, addresses []string, call func(context.Context, *clientv3.Client) error) error {
	if len(addresses) == 0 {
		return errNotRunning
	}
	pair, err := signPair(e.ca, "talos", nil, nil, []stdx509.ExtKeyUsage{stdx509.ExtKeyUsageClientAuth})
	if err != nil {
		return err
	}
	roots := stdx509.NewCertPool()
	roots.AppendCertsFromPEM(e.ca.Crt)
	var urls []string
	for _, address := range addresses {
		urls = append(urls, clientURL(address))
	}
	ctx, cancel := context.WithTimeout(ctx, etcdTimeout)
	defer cancel()
	c, err := clientv3.New(clientv3.Config{
		Context: ctx, Endpoints: urls, DialTimeout: etcdTimeout, Logger: quiet,
		TLS: &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{*pair.Certificate}, MinVersion: tls.VersionTLS12},
	})
	if err != nil {
		return err
	}
	defer c.Close() //nolint:errcheck // The call is over.
	return call(ctx, c)
}

func (e *realEtcd) local(ctx context.Context, call func(context.Context, *clientv3.Client) error) error {
	if !e.running() {
		return errNoClient
	}
	return e.with(ctx, []string{e.address}, call)
}

// anywhere runs a call against this member if it is running, and against the other members.
func (e *realEtcd) anywhere(ctx context.Context, call func(context.Context, *clientv3.Client) error) error {
	addresses := e.peers()
	if e.running() {
		addresses = append([]string{e.address}, addresses...)
	}
	return e.with(ctx, addresses, call)
}

// etcdTool returns the etcd binary.
func etcdTool(ctx context.Context) (string, error) { return toolPath(ctx, tools.Etcd) }
