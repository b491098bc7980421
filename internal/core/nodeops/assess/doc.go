// SPDX-License-Identifier: Apache-2.0

// Package assess compares one node with its desired state, and returns the next work or a forecast. It is pure.
package assess
