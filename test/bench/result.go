// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"io"
	"text/tabwriter"
)

// result is one benchmark measurement. A result without a goal is only informational.
type result struct {
	name     string
	measured float64
	unit     string
	note     string

	// goal is the value to stay at or below. A figure above limit is a regression, and fails the run.
	goal, limit float64
	hasGoal     bool
}

// limited returns a figure whose goal is also its limit.
func limited(name string, measured float64, unit string, goal float64, note string) result {
	return result{name: name, measured: measured, unit: unit, note: note, goal: goal, limit: goal, hasGoal: true}
}

func informational(name string, measured float64, unit, note string) result {
	return result{name: name, measured: measured, unit: unit, note: note}
}

// noiseMargin is how far a figure that is close to its goal may exceed it by chance.
const noiseMargin = 1.2

// noisy lets a result exceed its goal by noiseMargin before it fails the run. Use it for measurements that are close to
// their goal.
func (r result) noisy() result { return r.failsAbove(r.goal * noiseMargin) }

// failsAbove sets the value above which a result fails the run. Use it for measurements that are known to miss their goal.
func (r result) failsAbove(limit float64) result {
	r.limit = limit

	return r
}

func (r result) regressed() bool { return r.hasGoal && r.measured > r.limit }

func (r result) verdict() string {
	switch {
	case !r.hasGoal:
		return "-"
	case r.regressed():
		return "REGRESSION"
	case r.measured > r.goal:
		return "above goal"
	default:
		return "ok"
	}
}

// printResults prints the table and returns how many results are above their limit.
func printResults(out io.Writer, results []result) (int, error) {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "NAME\tMEASURED\tGOAL\tLIMIT\tRESULT\t")

	failed := 0

	for _, r := range results {
		goal := "-"
		limit := "-"
		if r.hasGoal {
			goal, limit = amount(r.goal, r.unit), amount(r.limit, r.unit)
		}

		if r.regressed() {
			failed++
		}

		fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\t%s\n", r.name, amount(r.measured, r.unit), goal, limit, r.verdict(), r.note)
	}

	return failed, table.Flush()
}

// Units of results.
const (
	times  = "x"
	units  = ""
	millis = "ms"
	second = "s"
	mega   = "MB"
)

// amount formats a value, omitting decimals for whole counts and milliseconds.
func amount(value float64, unit string) string {
	switch {
	case unit == millis, unit == units && value == float64(int64(value)):
		return fmt.Sprintf("%.0f%s", value, unit)
	default:
		return fmt.Sprintf("%.2f%s", value, unit)
	}
}
