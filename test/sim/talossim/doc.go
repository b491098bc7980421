// SPDX-License-Identifier: Apache-2.0

// Package talossim simulates Talos nodes. Ichor sees a machine only through its Talos API, so a simulated node serves
// that API over real gRPC and mutual TLS on its own loopback address. Behind it are a disk with two boot slots, a
// machine config that is validated as strictly as on that Talos version, boot IDs, roles and an etcd member.
//
// A World holds the nodes of one test. As in reality, nodes form a cluster only by sharing a CA in their configs. Tests
// inject faults per node.
//
// There are two fidelities. Light nodes share an in-process model that follows etcd's rules, and have no Kubernetes.
// Full-fidelity nodes run a real etcd member and API server, configured from the machine config.
//
// The conformance table in this package's tests states each call's behavior with its source. Known differences from a
// real node: the test controls the boot time; no scheduler runs, and only one controller manager per cluster; only
// Talos' services have logs; nodes find each other without a discovery service, and list no Members; only a few files
// exist; and calls unrelated to node management (packet capture, processes) return Unimplemented.
//
// A World keeps a Transcript: a deterministic, ordered record of what happened.
//
// It is not pure, and only packages under test/ and commands that start the test environment may import it.
package talossim
