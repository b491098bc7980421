// SPDX-License-Identifier: Apache-2.0

// Package extension is the Cluster API runtime extension for in-place updates of workers. It accepts Kubernetes version
// and TalosConfig changes, and reports when the node runs them. Node operations apply the change, with all gates.
//
// It is served on the manager's webhook port, and Cluster API calls it only if an ExtensionConfig registers it.
package extension
