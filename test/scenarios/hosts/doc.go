// SPDX-License-Identifier: Apache-2.0

// Package hosts tests the infrastructure provider and clusterctl-ichor init on simulated machines in maintenance mode.
package hosts
