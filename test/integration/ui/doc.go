// SPDX-License-Identifier: Apache-2.0

// Package ui tests the ui command against real managers, and in a headless Chromium. The browser tests skip if none is
// on the PATH.
package ui
