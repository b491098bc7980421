// SPDX-License-Identifier: Apache-2.0

package bubble

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"

	"google.golang.org/grpc/test/bufconn"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/cluster-api/controllers/clustercache"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/source"

	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// The control-plane endpoint.
const (
	EndpointHost    = "127.1.0.100"
	endpointAddress = EndpointHost + ":6443"
)

// network connects the nodes and the manager in memory. It also stands in for Cluster API's ClusterCache, which dials sockets.
type network struct {
	clustercache.ClusterCache

	cluster *Cluster

	// EndpointDown is an outage of the control-plane endpoint. While Offline is set, the manager reaches nothing.
	EndpointDown, Offline atomic.Bool

	// rejects returns the status with which a node's API server responds to a request instead of serving it, or zero.
	rejects atomic.Pointer[func(*talossim.Node, *http.Request) int]

	// api is the workload cluster's API, and client the manager's client for it.
	api    atomic.Pointer[http.Handler]
	client client.Client

	mu        sync.Mutex
	listeners map[string]*bufconn.Listener
}

func newNetwork(c *Cluster) *network {
	n := &network{cluster: c, listeners: map[string]*bufconn.Listener{}}
	n.client = nodeopstest.Must(client.New(n.managerConfig(), client.Options{}))
	c.Kubernetes = nodeopstest.Must(client.NewWithWatch(n.adminConfig(), client.Options{}))

	return n
}

func (n *network) Listen(hostPort string) (net.Listener, error) {
	n.mu.Lock()
	defer n.mu.Unlock()

	n.listeners[hostPort] = bufconn.Listen(32 << 10)

	return n.listeners[hostPort], nil
}

func (n *network) DialContext(ctx context.Context, _, hostPort string) (net.Conn, error) {
	if hostPort == endpointAddress {
		if server := n.endpointServer(); server != nil {
			hostPort = server.Address() + ":6443"
		}
	}

	n.mu.Lock()
	listener := n.listeners[hostPort]
	n.mu.Unlock()

	if listener != nil {
		if conn, err := listener.DialContext(ctx); err == nil {
			return conn, nil
		}
	}

	return nil, &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}
}

func (n *network) dialFromManager(ctx context.Context, protocol, hostPort string) (net.Conn, error) {
	if n.Offline.Load() {
		return nil, &net.OpError{Op: "dial", Net: protocol, Err: syscall.EHOSTUNREACH}
	}

	return n.DialContext(ctx, protocol, hostPort)
}

// endpointServer returns the node that the endpoint leads to, or nil.
func (n *network) endpointServer() *talossim.Node {
	controlPlanes := n.cluster.Nodes("cp")

	switch {
	case n.EndpointDown.Load():
		return nil
	case n.cluster.replacesMachines:
		return first(controlPlanes, (*talossim.Node).ServesAPI)
	case len(controlPlanes) == 1:
		return controlPlanes[0]
	default:
		return n.cluster.World.VIPHolder()
	}
}

func first(nodes []*talossim.Node, matches func(*talossim.Node) bool) *talossim.Node {
	if i := slices.IndexFunc(nodes, matches); i >= 0 {
		return nodes[i]
	}

	return nil
}

func (n *network) Reject(status func(*talossim.Node, *http.Request) int) { n.rejects.Store(&status) }

func (n *network) wrapAPI(node *talossim.Node, api http.Handler) http.Handler {
	n.api.Store(&api)

	return n.apiOf(node)
}

func (n *network) apiOf(node *talossim.Node) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		n.cluster.Audit.checkRequest(r)

		var code int
		if rejects := n.rejects.Load(); rejects != nil {
			code = (*rejects)(node, r)
		}

		if code == 0 {
			(*n.api.Load()).ServeHTTP(w, r)

			return
		}

		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(code)
		_, _ = fmt.Fprintf(w, `{"apiVersion": "v1", "kind": "Status", "status": "Failure", "code": %d, "message": "the request was denied"}`, code)
	})
}

// transport passes each request straight to the handler that it returns.
type transport func() (http.Handler, error)

func (t transport) RoundTrip(request *http.Request) (*http.Response, error) {
	handler, err := t()
	if err = cmp.Or(request.Context().Err(), err); err != nil {
		return nil, err
	}

	recorder := httptest.NewRecorder()
	received := request.Clone(request.Context())
	received.Body = cmp.Or[io.ReadCloser](received.Body, http.NoBody)
	handler.ServeHTTP(recorder, received)

	return recorder.Result(), nil
}

func (t transport) config() *rest.Config {
	return &rest.Config{Host: "http://" + endpointAddress, Transport: t, QPS: -1}
}

func (n *network) adminConfig() *rest.Config {
	return transport(func() (http.Handler, error) { return *n.api.Load(), nil }).config()
}

func (n *network) managerConfig() *rest.Config { return transport(n.endpoint).config() }

func (n *network) endpoint() (http.Handler, error) {
	controlPlanes := n.cluster.Nodes("cp")
	server := n.endpointServer()
	quorum := Count(controlPlanes, (*talossim.Node).EtcdRuns) > len(controlPlanes)/2

	// Behind a load balancer, nodes join and leave, and the invariant Quorum requires a majority of the members.
	if server == nil || !server.ServesAPI() || (!quorum && !n.cluster.replacesMachines) || n.Offline.Load() {
		return nil, clustercache.ErrClusterNotConnected
	}

	return n.apiOf(server), nil
}

func (n *network) GetUncachedClient(context.Context, client.ObjectKey) (client.Client, error) {
	_, err := n.endpoint()

	return n.client, err
}

func (n *network) GetReader(ctx context.Context, cluster client.ObjectKey) (client.Reader, error) {
	return n.GetUncachedClient(ctx, cluster)
}

func (n *network) GetClient(ctx context.Context, cluster client.ObjectKey) (client.Client, error) {
	return n.GetUncachedClient(ctx, cluster)
}

func (*network) GetClusterSource(string, func(context.Context, client.Object) []ctrl.Request, ...clustercache.GetClusterSourceOption) source.Source {
	return source.Func(func(context.Context, workqueue.TypedRateLimitingInterface[ctrl.Request]) error { return nil })
}

func (n *network) GetRESTConfig(context.Context, client.ObjectKey) (*rest.Config, error) {
	_, err := n.endpoint()

	return n.managerConfig(), err
}
