// SPDX-License-Identifier: Apache-2.0

// Package scheduler reconciles a Cluster. It collects the assessments of the nodes, watches the config rollouts, grants
// and releases lease entries, and publishes the plan. Packages schedule and rolloutwatch make its decisions.
package scheduler
