// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"time"

	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"
)

// auditPolicy logs every request without its body, once it is answered. A long-running request such as a watch is
// logged when the response starts and again when it ends.
const auditPolicy = `apiVersion: audit.k8s.io/v1
kind: Policy
omitStages: [RequestReceived]
rules:
- level: Metadata
`

// Request is an audit log entry for a request whose response has started.
type Request struct {
	// User and UserAgent identify the caller.
	User, UserAgent string

	// Verb is an RBAC verb: get, list, watch, create, update, patch, delete or deletecollection. For a non-resource URI it
	// is the lowercase HTTP method.
	Verb string

	// Group, Resource and Subresource are empty for a non-resource URI.
	Group, Resource, Subresource string

	Namespace, Name string

	URI string

	// Code is the HTTP status of the response.
	Code int

	// Received is when the API server got the request, and Answered when its response was complete or started.
	Received, Answered time.Time
}

// Forbidden reports whether the user lacked a permission.
func (r Request) Forbidden() bool { return r.Code == http.StatusForbidden }

// Live reports whether the request bypassed all caches. Informer lists do not count: they specify a resource version or
// a page size.
func (r Request) Live() bool {
	if r.Verb != "list" {
		return r.Verb == "get"
	}

	uri, err := url.ParseRequestURI(r.URI)
	if err != nil {
		return true
	}

	asked := uri.Query()

	return !asked.Has("resourceVersion") && !asked.Has("limit") && !asked.Has("continue")
}

// Requests returns a user's requests so far, in order. It needs Options.Audit.
func (mc *ManagementCluster) Requests(user string) ([]Request, error) {
	if !mc.options.Audit {
		return nil, errors.New("requests are noted only with Options.Audit")
	}
	content, err := os.ReadFile(mc.auditLog())
	if err != nil {
		return nil, fmt.Errorf("audit log: %w", err)
	}
	return requestsOf(content, user)
}

// RequestReader follows a user's requests in the audit log.
type RequestReader struct {
	user   string
	log    *os.File
	offset int64
}

// FollowRequests starts reading a user's future requests. It needs Options.Audit.
func (mc *ManagementCluster) FollowRequests(user string) (*RequestReader, error) {
	if !mc.options.Audit {
		return nil, errors.New("requests are noted only with Options.Audit")
	}
	log, err := os.Open(mc.auditLog())
	if err != nil {
		return nil, fmt.Errorf("audit log: %w", err)
	}
	offset, err := log.Seek(0, io.SeekEnd)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("audit log: %w", err), log.Close())
	}
	return &RequestReader{user: user, log: log, offset: offset}, nil
}

// Next returns the requests logged since the last call. A long-running request may be returned by two calls.
func (r *RequestReader) Next() ([]Request, error) {
	content, err := io.ReadAll(io.NewSectionReader(r.log, r.offset, math.MaxInt64-r.offset))
	if err != nil {
		return nil, fmt.Errorf("audit log: %w", err)
	}
	r.offset += int64(bytes.LastIndexByte(content, '\n') + 1)
	return requestsOf(content, r.user)
}

// Close closes the audit log.
func (r *RequestReader) Close() error { return r.log.Close() }

// requestsOf parses an audit log, ignoring an incomplete last line.
func requestsOf(content []byte, user string) ([]Request, error) {
	var requests []Request
	position := map[string]int{}
	for line := range bytes.Lines(content[:bytes.LastIndexByte(content, '\n')+1]) {
		// Skip other users' entries cheaply, because in a busy cluster they are the majority.
		if !bytes.Contains(line, []byte(user)) {
			continue
		}
		event := auditv1.Event{}
		if err := json.Unmarshal(line, &event); err != nil {
			return nil, fmt.Errorf("audit log: %w", err)
		}
		if event.User.Username != user {
			continue
		}
		request := requestOf(event)
		if at, seen := position[string(event.AuditID)]; seen {
			requests[at] = request
			continue
		}
		position[string(event.AuditID)] = len(requests)
		requests = append(requests, request)
	}
	return requests, nil
}

func requestOf(event auditv1.Event) Request {
	request := Request{
		User: event.User.Username, UserAgent: event.UserAgent, Verb: event.Verb, URI: event.RequestURI,
		Received: event.RequestReceivedTimestamp.Time, Answered: event.StageTimestamp.Time,
	}
	if object := event.ObjectRef; object != nil {
		request.Group = object.APIGroup
		request.Resource = object.Resource
		request.Subresource = object.Subresource
		request.Namespace = object.Namespace
		request.Name = object.Name
	}
	if event.ResponseStatus != nil {
		request.Code = int(event.ResponseStatus.Code)
	}
	return request
}

func (mc *ManagementCluster) auditLog() string {
	return filepath.Join(mc.dir, "audit.log")
}

// auditArguments configures audit logging. Entries are written before the request ends, so a caller that has its
// response finds the request in the log.
func (mc *ManagementCluster) auditArguments() ([]string, error) {
	if !mc.options.Audit {
		return nil, nil
	}
	policy := filepath.Join(mc.dir, "audit-policy.yaml")
	if err := os.WriteFile(policy, []byte(auditPolicy), 0o644); err != nil {
		return nil, err
	}
	return []string{
		"--audit-policy-file=" + policy,
		"--audit-log-path=" + mc.auditLog(),
		"--audit-log-mode=blocking",
		// Never rotate the audit log.
		"--audit-log-maxsize=0",
	}, nil
}
