// SPDX-License-Identifier: Apache-2.0

// Package validation holds the single-object checks that CRD schemas cannot express, for the webhooks and the CLI. It
// reuses the renderer's rules. It is pure, and its time and memory are linear in the object's size.
package validation
