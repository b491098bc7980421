// SPDX-License-Identifier: Apache-2.0

// Command bench measures Ichor against its performance limits and exits with status 1 if any is exceeded. Ratios
// compare the medians of interleaved rounds in the same run. Run it with `make bench` on an idle machine. The package's
// tests assert only hardware-independent results.
package main
