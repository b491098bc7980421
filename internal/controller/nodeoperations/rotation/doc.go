// SPDX-License-Identifier: Apache-2.0

// Package rotation stores the next phase of a CA rotation once it is permitted. The executors bring it to the nodes.
package rotation
