// SPDX-License-Identifier: Apache-2.0

// Package contract keeps two lists consistent with the tests that they name.
//
// RULES.md lists the rules of Cluster API's contracts, and FAILURES.md lists known failures of other bootstrap and
// control-plane providers. Each row names the tests that cover it, in any package. A test that verifies a contract rule
// names it as "contract: ...".
package contract
