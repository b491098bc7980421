// SPDX-License-Identifier: Apache-2.0

// Package availability has only tests. They require that the API and etcd stay available through whole rollouts of node
// operations, with interruptions and random sequences.
package availability
