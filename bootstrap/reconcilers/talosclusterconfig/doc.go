// SPDX-License-Identifier: Apache-2.0

// Package talosclusterconfig reports whether machines can be rendered with a TalosClusterConfig. Rendering does not
// depend on this report. Secrets are reread only when they or the other inputs change.
package talosclusterconfig
