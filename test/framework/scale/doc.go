// SPDX-License-Identifier: Apache-2.0

// Package scale builds environments with many Machines for benchmarks and scale tests. The management cluster has the
// Cluster API and Ichor CRDs but no core manager, so TalosConfigs are created with their owner already set. The
// bootstrap manager runs as a separate process and is measured through the audit log, /proc and its metrics.
//
// It is not pure, and only packages under test/ may import it.
package scale
