// SPDX-License-Identifier: Apache-2.0

// Package upgradepath computes the hops of an upgrade across several minor versions, and limits the versions that nodes
// may get now. It is pure.
package upgradepath
