// SPDX-License-Identifier: Apache-2.0

// Package carotation decides when a rotation of the Talos CA or the Kubernetes CA enters its next phase. It is pure.
package carotation
