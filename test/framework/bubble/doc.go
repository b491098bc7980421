// SPDX-License-Identifier: Apache-2.0

// Package bubble runs the real reconciler of node operations, or that of the control plane, in a testing/synctest
// bubble, against simulated Talos nodes on an in-memory network. The reconciler of evacuations can join the first. The
// management API is a fake client, and the package does the little work of the other controllers that the reconcilers
// need. It checks the invariants at each Talos call, each stored step and each tick.
//
// It is not pure, and only tests may import it.
package bubble
