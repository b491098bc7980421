// SPDX-License-Identifier: Apache-2.0

package permissions

import (
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/adapter/management"
	"github.com/maesh-dev/ichor/test/framework/harness"
)

const rolesYAML = `
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: all}
rules:
- {apiGroups: [a.example.com], resources: [things, things/status], verbs: [get, patch]}
- {nonResourceURLs: [/healthz, /version], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: here, namespace: system}
rules:
- {apiGroups: [""], resources: [secrets], verbs: [get]}
- {apiGroups: [""], resources: [configmaps], resourceNames: [one, another], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: of-somebody-else}
rules:
- {apiGroups: ["*"], resources: [nodes], verbs: [get]}
- {nonResourceURLs: ["/debug/*"], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: all}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: all}
subjects: [{kind: ServiceAccount, name: me, namespace: system}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: here, namespace: system}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: here}
subjects: [{kind: ServiceAccount, name: me, namespace: system}]
`

// Granted expands the roles that rolesYAML binds to the account "me" into single permissions, and reports any role with
// a wildcard. Compare then reports each forbidden request (403) as missing, and each permission that no request used as
// unused.
func TestMissingUnusedAndWildcardRBACPermissionsAreFound(t *testing.T) {
	g := NewWithT(t)

	components, err := management.DecodeYAML([]byte(rolesYAML))
	g.Expect(err).NotTo(HaveOccurred())

	permissions, faults := Granted(components, "me")
	g.Expect(faults).To(ConsistOf(`role of-somebody-else has the wildcard "*"`, `role of-somebody-else has the wildcard "/debug/*"`))

	const group = "a.example.com"

	secrets := Permission{Namespace: "system", Resource: "secrets", Verb: "get"}
	healthz := Permission{URL: "/healthz", Verb: "get"}
	one := Permission{Namespace: "system", Resource: "configmaps", Name: "one", Verb: "get"}
	g.Expect(permissions).To(ConsistOf(
		Permission{Group: group, Resource: "things", Verb: "get"}, Permission{Group: group, Resource: "things", Verb: "patch"},
		Permission{Group: group, Resource: "things/status", Verb: "get"}, Permission{Group: group, Resource: "things/status", Verb: "patch"},
		healthz, Permission{URL: "/version", Verb: "get"},
		secrets, one, Permission{Namespace: "system", Resource: "configmaps", Name: "another", Verb: "get"},
	))

	requests := []harness.Request{
		{Verb: "get", Group: group, Resource: "things", Code: 404},
		{Verb: "patch", Group: group, Resource: "things", Subresource: "status", Code: 200},
		{Verb: "get", Group: group, Resource: "things", Subresource: "status", Code: 200},
		{Verb: "patch", Group: "b.example.com", Resource: "things", Code: 403, URI: "/apis/b.example.com/v1/things/x"},
		{Verb: "get", Resource: "secrets", Namespace: "another", Code: 200},
		{Verb: "get", URI: "/healthz?verbose", Code: 200},
		{Verb: "get", URI: "/metrics", Code: 403},
		{Verb: "get", Resource: "configmaps", Namespace: "system", Name: "one", Code: 200},
		{Verb: "get", Resource: "configmaps", Namespace: "elsewhere", Name: "another", Code: 200},
	}
	g.Expect(Compare(permissions, requests)).To(Equal([]string{
		"missing: get /metrics",
		"missing: patch /apis/b.example.com/v1/things/x",
		"unused: get /version",
		"unused: get configmaps. another in namespace system",
		"unused: get secrets. in namespace system",
		"unused: patch things.a.example.com in every namespace",
	}))

	// The read of a Secret now uses its permission, because it is in the right namespace.
	requests[4].Namespace = "system"
	g.Expect(Compare([]Permission{secrets, healthz, one}, requests[4:6])).To(Equal([]string{"unused: get configmaps. one in namespace system"}))
	g.Expect(Compare([]Permission{secrets, healthz}, requests[4:6])).To(BeEmpty())
}

// The audit log shows one verb per request, but some requests need a second permission: an apply that creates an
// object, a watch that begins with a list, and an event, whose repetitions are patched. needed must list both verbs,
// and Compare must report neither as unused.
func TestRequestsSuchAsServerSideApplyNeedTwoRBACVerbs(t *testing.T) {
	tests := map[string]struct {
		request harness.Request
		want    []string
	}{
		"an apply that creates an object": {request: harness.Request{Verb: "patch", Code: 201}, want: []string{"patch", "create"}},
		"a patch":                         {request: harness.Request{Verb: "patch", Code: 200}, want: []string{"patch"}},
		"a watch that lists":              {request: harness.Request{Verb: "watch", URI: "/api/v1/pods?sendInitialEvents=true&watch=true"}, want: []string{"watch", "list"}},
		"a watch":                         {request: harness.Request{Verb: "watch", URI: "/api/v1/pods?watch=true"}, want: []string{"watch"}},
		"a watch from now on":             {request: harness.Request{Verb: "watch", URI: "/api/v1/pods?sendInitialEvents=false&watch=true"}, want: []string{"watch"}},
		"an event":                        {request: harness.Request{Verb: "create", Group: "events.k8s.io", Resource: "events", Code: 201}, want: []string{"create", "patch"}},
		"another object":                  {request: harness.Request{Verb: "create", Group: "a.example.com", Resource: "events", Code: 201}, want: []string{"create"}},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			g.Expect(needed(test.request)).To(Equal(test.want))

			for _, verb := range test.want {
				permission := Permission{Group: test.request.Group, Resource: test.request.Resource, Verb: verb}
				g.Expect(Compare([]Permission{permission}, []harness.Request{test.request})).To(BeEmpty())
			}
		})
	}
}
