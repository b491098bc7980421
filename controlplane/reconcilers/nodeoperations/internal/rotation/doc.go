// SPDX-License-Identifier: Apache-2.0

// Package rotation stores the next phase of a CA rotation once package carotation permits it. The executors bring each
// phase to the nodes.
package rotation
