// SPDX-License-Identifier: Apache-2.0

// Package kubesim is a Kubernetes API server in memory, for tests that cannot wait for a real one or that run in virtual time.
//
// It has discovery, watches, all patch types, the status and eviction subresources, finalizers, garbage collection,
// RBAC, admission webhooks and policies, and an audit log. CRDs are defaulted, pruned and validated with the API
// server's own libraries. The conformance test runs the same cases against it and against kube-apiserver.
//
// Built-in kinds are not validated, each CRD has one version, lists have one page, and namespaces need not exist. It
// ignores the selectors of webhooks and policies. It has no scale subresource and no impersonation, and its two Event
// APIs do not share objects.
//
// It is not pure, and only packages under test/ may import it.
package kubesim
