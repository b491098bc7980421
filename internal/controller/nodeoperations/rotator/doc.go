// SPDX-License-Identifier: Apache-2.0

// Package rotator advances the rotation of a Cluster's secrets and the move of its endpoint, for the scheduler.
package rotator
