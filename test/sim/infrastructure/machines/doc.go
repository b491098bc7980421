// SPDX-License-Identifier: Apache-2.0

// Package machines holds the sim provider's simulated machines and their clusters' load balancers. They run in this
// process and may outlive the provider's manager, which finds them by provider ID. When the process exits they lose
// power, and also their disks unless Options.Keep is set.
//
// It is not pure. The provider's reconcilers import it, as do tests that access a machine directly.
package machines
