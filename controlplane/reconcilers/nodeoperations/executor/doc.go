// SPDX-License-Identifier: Apache-2.0

// Package executor reconciles a Machine. It observes the node, has package steps decide, and performs and stores that one step.
package executor
