// SPDX-License-Identifier: Apache-2.0

// Package scope gives the parts of node operations one Cluster: its objects, its clients, and the memory that they
// share. Only the methods that take a context do I/O.
package scope
