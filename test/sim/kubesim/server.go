// SPDX-License-Identifier: Apache-2.0

package kubesim

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/uuid"
	"k8s.io/apimachinery/pkg/version"
	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"
	apirequest "k8s.io/apiserver/pkg/endpoints/request"
)

// latency delays each write and each watch event. In virtual time, caches would otherwise never be stale, and a
// controller that writes in a loop would stop the clock.
const latency = 10 * time.Millisecond

// delay sleeps until the next multiple of a period. Each distinct instant makes the runtime visit all goroutines in virtual time.
func delay(period time.Duration) {
	time.Sleep(time.Until(time.Now().Truncate(period).Add(period))) //nolint:forbidigo // It simulates latency.
}

// Options configures a Server.
type Options struct {
	// Audit receives a line in the audit log format for each request to a resource. It may be nil.
	Audit io.Writer

	// NodeMonitorGrace is how long a kubelet may be silent before its Node's conditions become Unknown. Default:
	// Kubernetes' 50 seconds.
	NodeMonitorGrace time.Duration
}

// Server is the API of one cluster. A request is authenticated by its client certificate, and without one as an administrator.
type Server struct {
	options Options
	cancel  context.CancelFunc
	tasks   sync.WaitGroup

	// dirty wakes the controllers.
	dirty chan struct{}

	mu       sync.Mutex
	revision int64
	kinds    map[schema.GroupResource]*kind
	tables   map[schema.GroupResource]*table
	policy   func() []grant
	webhooks func() []*webhook

	// deprecated has a line of the metrics for each deprecated API that was requested.
	deprecated []string
}

// New returns an API with only the default namespaces. The caller must close it.
func New(options Options) *Server {
	ctx, cancel := context.WithCancel(context.Background())
	s := &Server{options: options, cancel: cancel, dirty: make(chan struct{}, 1), kinds: builtinKinds(), tables: map[schema.GroupResource]*table{}}
	s.policy, s.webhooks = sync.OnceValue(s.readPolicy), sync.OnceValue(s.readWebhooks)

	for _, name := range []string{metav1.NamespaceDefault, metav1.NamespaceSystem, corev1.NamespaceNodeLease} {
		utilruntime.Must(s.put("namespaces", nil, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name}}))
	}

	s.tasks.Go(func() { s.runControllers(ctx) })

	return s
}

// Close stops the controllers.
func (s *Server) Close() {
	s.cancel()
	s.tasks.Wait()
}

// request is a parsed request to a resource.
type request struct {
	*http.Request
	*apirequest.RequestInfo

	kind *kind
	user authenticationv1.UserInfo
	body []byte

	// options are the DeleteOptions of a deletion.
	options map[string]any

	// allowedVerbs returns what the user may do to the object. It is set for admission.
	allowedVerbs func() map[string]bool
}

func (r *request) key() types.NamespacedName {
	return types.NamespacedName{Namespace: r.Namespace, Name: r.Name}
}

var parser = &apirequest.RequestInfoFactory{APIPrefixes: sets.NewString("api", "apis"), GrouplessAPIPrefixes: sets.NewString("api")}

// ServeHTTP handles one request.
func (s *Server) ServeHTTP(w http.ResponseWriter, httpRequest *http.Request) {
	w.Header().Set("Content-Type", "application/json")

	info, err := parser.NewRequestInfo(httpRequest)
	if err != nil || !info.IsResourceRequest {
		response, err := s.describe(strings.TrimSuffix(httpRequest.URL.Path, "/"))
		respond(w, response, err)

		return
	}

	r := &request{Request: httpRequest, RequestInfo: info, user: authenticate(httpRequest)}

	if err = s.accept(r); err == nil && r.Verb == "watch" {
		s.audit(r, nil)
		s.watch(w, r)

		return
	}

	var response any

	if err == nil {
		response, err = s.handle(r)
	}

	s.audit(r, err)
	respond(w, response, err)
}

func (s *Server) describe(path string) (any, error) {
	switch path {
	case "", "/healthz", "/livez", "/readyz":
		return "ok", nil
	case "/metrics":
		return json.RawMessage(s.metrics()), nil // It is written as it is.
	case "/version":
		return version.Info{Major: "1", Minor: "36", GitVersion: "v1.36.3"}, nil
	}

	if document := s.discover(path); document != nil {
		return document, nil
	}

	return nil, errNoSuchPath
}

var errNoSuchPath = apierrors.NewGenericServerResponse(http.StatusNotFound, "", schema.GroupResource{}, "", "", 0, false)

// accept authorizes a request, and reads its kind and its body.
func (s *Server) accept(r *request) (err error) {
	if err := s.authorize(r); err != nil {
		return err
	}

	s.mu.Lock()
	r.kind = s.kinds[schema.GroupResource{Group: r.APIGroup, Resource: r.Resource}]
	s.mu.Unlock()

	if r.kind == nil || r.kind.Version != r.APIVersion {
		return errNoSuchPath
	}

	if !r.kind.namespaced {
		r.Namespace = ""
	}

	r.body, err = io.ReadAll(r.Body)

	return err
}

func (s *Server) handle(r *request) (any, error) {
	if r.Method != http.MethodGet {
		delay(latency)
	}

	switch action := strings.TrimSpace(r.Verb + " " + r.Subresource); {
	case action == "list":
		return s.serveList(r)
	case action == "get", action == "get status":
		return r.present(s.existing(r))
	case r.kind.isReview(), action == "create token":
		return s.review(r)
	case action == "create eviction":
		return &metav1.Status{TypeMeta: statusType, Status: metav1.StatusSuccess}, s.evict(r)
	case action == "delete":
		return r.present(s.serveDelete(r))
	case r.Verb != "deletecollection" && (r.Subresource == "" || r.Subresource == "status"):
		return r.present(retryStale(func() (*stored, error) { return s.write(r) }))
	default:
		return nil, errNoSuchPath
	}
}

var statusType = metav1.TypeMeta{APIVersion: "v1", Kind: "Status"}

func statusOf(err error) *metav1.Status {
	known, ok := errors.AsType[*apierrors.StatusError](err)
	if !ok {
		known = apierrors.NewBadRequest(err.Error())
	}

	status := known.Status()
	status.TypeMeta = statusType

	return &status
}

func respond(w http.ResponseWriter, response any, err error) {
	if err != nil {
		status := statusOf(err)
		w.WriteHeader(int(status.Code))

		response = status
	}

	// A failed write means that the client has gone.
	if encoded, ok := response.(json.RawMessage); ok {
		_, _ = w.Write(encoded)
	} else {
		_ = json.NewEncoder(w).Encode(response) //nolint:errchkjson // As above.
	}
}

func (s *Server) audit(r *request, err error) {
	if s.options.Audit == nil || (r.user.Username == administrator && r.Method == http.MethodGet) {
		return
	}

	now := metav1.NowMicro()
	status := &metav1.Status{Code: http.StatusOK}
	if err != nil {
		status.Code = statusOf(err).Code
	}

	_ = json.NewEncoder(s.options.Audit).Encode(auditv1.Event{ //nolint:errchkjson // A closed log ends the test.
		AuditID: uuid.NewUUID(), User: r.user, UserAgent: r.UserAgent(), Verb: r.Verb, RequestURI: r.RequestURI, ResponseStatus: status,
		ObjectRef:                &auditv1.ObjectReference{APIGroup: r.APIGroup, Resource: r.Resource, Subresource: r.Subresource, Namespace: r.Namespace, Name: r.Name},
		RequestReceivedTimestamp: now, StageTimestamp: now,
	})
}
