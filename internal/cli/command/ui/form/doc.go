// SPDX-License-Identifier: Apache-2.0

// Package form derives an HTML form from a CRD schema, and turns its submitted values into an object. It is pure.
//
// An input is named by its path, such as "f/ntp/servers/3". The browser numbers the items of lists and maps as it adds
// them, so the numbers only give their order.
//
// Only the web UI imports it.
package form
