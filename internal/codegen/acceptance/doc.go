// SPDX-License-Identifier: Apache-2.0

// Package acceptance tests the generated documents against Talos machinery, with round trips of its test data and of
// maximal documents, and against the API server's CRD validation.
//
// It contains only tests. Unlike the rest of the generator, it imports machinery and the generated code.
package acceptance
