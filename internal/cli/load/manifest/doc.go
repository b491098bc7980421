// SPDX-License-Identifier: Apache-2.0

// Package manifest reads Kubernetes manifests from files and standard input. It records the location of each document
// and collects the objects that affect machine configs in a Set. Ichor objects are validated with package admission.
// Each Cluster is then completed as Cluster API would, so that every command sees what the controllers will.
//
// The CLI imports it.
package manifest
