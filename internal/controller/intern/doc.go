// SPDX-License-Identifier: Apache-2.0

// Package intern interns the strings and label maps that many cached objects have in common, so that a manager stores
// each of them once. The managers' cache transforms import it.
package intern
