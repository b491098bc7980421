// SPDX-License-Identifier: Apache-2.0

// Package kustomize builds local kustomizations in process. It fetches nothing, and runs no plugins or Helm.
//
// The CLI imports it.
package kustomize
