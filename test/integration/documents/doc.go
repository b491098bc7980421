// SPDX-License-Identifier: Apache-2.0

// Package documents tests the typed Talos documents of the API module, which has no tests so that it needs no test library.
package documents
