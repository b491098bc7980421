// SPDX-License-Identifier: Apache-2.0

// Package reports measures the cost of status reports on TalosClusterConfigs and TalosConfigPatches: the reconciles, API requests and CPU
// time of a manager process. Its tests assert the counts at a small scale; `go test ./test/integration/reports -machines 1000 -v` prints
// them at a large one.
package reports
