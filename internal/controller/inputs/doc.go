// SPDX-License-Identifier: Apache-2.0

// Package inputs reads the inputs of a render for the providers and the CLI. It writes nothing.
//
// Observe uses only the caches to find a machine's TalosClusterConfig, TalosStorage and patches. While its Fingerprint
// is unchanged, no render is needed. Resolve then reads the referenced Secrets and ConfigMaps live, because their
// values are never cached.
//
// The CLI has no Reader. It builds Settings from manifests, and shares everything from Settings.Observe on.
package inputs
