// SPDX-License-Identifier: Apache-2.0

// Package inventory finds the machines that a set of manifests has or would create, and renders their configs. It
// resolves their inputs with package inputs, as the controllers do, and adds placeholders for what manifests lack.
//
// The CLI imports it. It is not pure, because it generates secrets for clusters that have none.
package inventory
