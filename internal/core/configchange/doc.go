// SPDX-License-Identifier: Apache-2.0

// Package configchange compares two machine configs, classifies what applying the difference does to a running node,
// and splits it into stages. It compares the values that Talos reads, not their spelling. It reports paths, never
// values, and its errors quote nothing from a config.
//
// It is pure. Node operations and the CLI import it.
package configchange
