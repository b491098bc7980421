// SPDX-License-Identifier: Apache-2.0

// Package model has only tests. They run all packages of nodeops together, on a model of a cluster with edits and faults.
package model
