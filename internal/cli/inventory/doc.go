// SPDX-License-Identifier: Apache-2.0

// Package inventory finds the machines in a set of manifests and the inputs of each machine's config, as the controllers do in a
// management cluster.
//
// The CLI imports it. It is not pure, because it generates secrets for clusters that have none.
package inventory
