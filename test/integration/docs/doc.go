// SPDX-License-Identifier: Apache-2.0

// Package docs checks that the documentation lists the code's condition reasons, events, metrics and alerts, that the
// book works in a browser, and that the Go snippets in the test documentation compile. It has only tests.
package docs
