// SPDX-License-Identifier: Apache-2.0

// Package probes tests what a config change can break while every process stays healthy. health.RiskOf selects the probes.
package probes
