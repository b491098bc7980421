// SPDX-License-Identifier: Apache-2.0

// Package assess compares one node with its desired state. Assess returns the next work, and ForecastOf the effect of
// all of it. It is pure.
package assess
