// SPDX-License-Identifier: Apache-2.0

// Package ui serves the read-only web view of the ui command. Each page has a file that builds its view from package
// fleet and package analysis, and a template. The browser requests the page again to update it.
//
// No view may hold a secret. Config values come only from package analysis, which masks them. Objects are never printed
// whole, and a submitted form is never sent back.
//
// Only the CLI imports it.
package ui
