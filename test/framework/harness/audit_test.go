// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"testing"

	. "github.com/onsi/gomega"
)

const auditLines = `{"stage":"ResponseComplete","auditID":"1","verb":"get","requestURI":"/a","user":{"username":"me"},"objectRef":{"resource":"secrets","namespace":"n","name":"s"},"responseStatus":{"code":200}}
{"stage":"ResponseComplete","auditID":"2","verb":"get","requestURI":"/b","user":{"username":"another"},"responseStatus":{"code":200}}
{"stage":"ResponseStarted","auditID":"3","verb":"watch","requestURI":"/c","user":{"username":"me"},"objectRef":{"resource":"leases","apiGroup":"coordination.k8s.io"},"responseStatus":{"code":200}}
{"stage":"ResponseComplete","auditID":"4","verb":"patch","requestURI":"/d","user":{"username":"me"},"objectRef":{"resource":"talosconfigs","subresource":"status"},"responseStatus":{"code":403}}
{"stage":"ResponseComplete","auditID":"3","verb":"watch","requestURI":"/c","user":{"username":"me"},"objectRef":{"resource":"leases","apiGroup":"coordination.k8s.io"},"responseStatus":{"code":200}}
{"stage":"ResponseComplete","auditID":"5","verb":"get","user":{"userna`

// auditLines is a sample of the API server's audit log, and requestsOf must return only the requests of the user "me".
// A management cluster that was started without auditing must return an error instead of an empty list.
func TestAuditLogIsParsedByUser(t *testing.T) {
	g := NewWithT(t)

	requests, err := requestsOf([]byte(auditLines), "me")
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(requests).To(Equal([]Request{
		{User: "me", Verb: "get", Resource: "secrets", Namespace: "n", Name: "s", URI: "/a", Code: 200},
		{User: "me", Verb: "watch", Group: "coordination.k8s.io", Resource: "leases", URI: "/c", Code: 200},
		{User: "me", Verb: "patch", Resource: "talosconfigs", Subresource: "status", URI: "/d", Code: 403},
	}))
	g.Expect(requests[2].Forbidden()).To(BeTrue())

	_, err = (&ManagementCluster{}).Requests("me")
	g.Expect(err).To(MatchError(ContainSubstring("Options.Audit")))
}

// Live reports whether a request is a read that bypasses the cache. An informer's lists do not count, and are
// recognized by their limit or resourceVersion parameter.
func TestLiveReadsAreDistinguishedFromInformerLists(t *testing.T) {
	const secrets = "/api/v1/namespaces/ns/secrets"

	tests := map[string]struct {
		verb, uri string
		want      bool
	}{
		"an object":                       {verb: "get", uri: secrets + "/a", want: true},
		"a list":                          {verb: "list", uri: secrets, want: true},
		"a list of some":                  {verb: "list", uri: secrets + "?labelSelector=a%3Db", want: true},
		"an informer's first list":        {verb: "list", uri: secrets + "?limit=500&resourceVersion=0", want: false},
		"an informer's list after a loss": {verb: "list", uri: secrets + "?resourceVersion=17", want: false},
		"its list without a version":      {verb: "list", uri: secrets + "?limit=500", want: false},
		"a watch":                         {verb: "watch", uri: secrets + "?watch=true", want: false},
		"a write":                         {verb: "patch", uri: secrets + "/a", want: false},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			if got := (Request{Verb: test.verb, URI: test.uri}).Live(); got != test.want {
				t.Errorf("%s: got %t", name, got)
			}
		})
	}
}
