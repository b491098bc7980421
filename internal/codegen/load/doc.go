// SPDX-License-Identifier: Apache-2.0

// Package load reads the document kinds of Talos machinery and their Go types from source. It finds each kind where
// machinery registers it, so there is no list to maintain. Machinery is neither linked nor executed.
//
// It runs the go command. Only internal/codegen may import it.
package load
