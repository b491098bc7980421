// SPDX-License-Identifier: Apache-2.0

// Package rotation decides when a rotation of secrets, or a move of the endpoint, enters its next phase.
package rotation
