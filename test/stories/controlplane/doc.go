// SPDX-License-Identifier: Apache-2.0

// Package controlplane has only tests. They run the reconciler of the TalosControlPlane through scaling, rollouts and faults.
package controlplane
