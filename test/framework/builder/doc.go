// SPDX-License-Identifier: Apache-2.0

// Package builder builds the objects that Ichor users write: clusters, control planes, Machines, MachineDeployments and
// patches. It targets the test infrastructure providers, with defaults that suit most tests. It is pure, and only
// packages under test/ may import it.
package builder
