// SPDX-License-Identifier: Apache-2.0

package up

import (
	"cmp"
	"slices"
	"time"

	"github.com/siderolabs/gen/xslices"

	"github.com/maesh-dev/ichor/internal/core/lists"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

const (
	// blockedPeriod is how long a blocker must last. A status can be from the last run, or precede a host's first probe.
	blockedPeriod = 20 * time.Second

	// stuckPeriod applies during an operation, and to an unreachable node. An operation that passed its deadline between
	// two runs is stuck until its node has proved stable.
	stuckPeriod = time.Minute

	// advicePeriod is how long any other step must last before the controller's message is shown.
	advicePeriod = 3 * time.Minute

	// The log leaves out the steps that pass within stepDelay, and the details that pass within detailDelay.
	stepDelay   = 2 * time.Second
	detailDelay = 20 * time.Second
)

// board remembers since when each line has had its step, and decides what the user sees of it. It is pure.
type board struct {
	rows []row

	// logged holds the last line that the log has for each name.
	logged map[string]line

	// reported has the names and causes of the failures that were printed.
	reported progress
}

type row struct {
	line

	// since is when the step began, and detailSince when the shown detail did.
	since, detailSince time.Time
}

// update replaces the rows, and keeps the start time of unchanged steps. A removed host stays as a "Removed" row.
func (b *board) update(current progress, now time.Time) {
	previous := xslices.ToMap(b.rows, func(r row) (string, row) { return r.name, r })
	moving := len(current.with(working)) > 0
	rows := make([]row, 0, len(current))

	for _, l := range current {
		r := row{line: l, since: now, detailSince: now}
		before := previous[l.name]
		if before.step == l.step && before.activity == l.activity {
			r.since = cmp.Or(before.since, now)
		}

		if !l.showsDetail(now.Sub(r.since), moving) {
			r.detail = ""
		}

		if before.line == r.line {
			r.detailSince = before.detailSince
		}

		rows = append(rows, r)
		delete(previous, l.name)
	}

	for _, r := range b.rows {
		if _, gone := previous[r.name]; gone && r.removing {
			rows = append(rows, row{line: line{name: r.name, step: "Removed", removing: true}})
		}
	}

	b.rows = rows
}

// showsDetail reports whether to print a line's detail, given how long its step has lasted and whether any node is
// working. A fact is shown at once. Advice waits, and a node that is not working gives none while others are.
func (l line) showsDetail(lasted time.Duration, othersMove bool) bool {
	switch {
	case l.queued && othersMove:
		return false
	case l.factual:
		return true
	case l.activity == blocked:
		return lasted >= blockedPeriod && !othersMove
	default:
		return lasted >= advicePeriod && (l.activity == working || !othersMove)
	}
}

// newFailures returns a line with the cause of each failure that it has not returned before.
func (b *board) newFailures() progress {
	before := len(b.reported)

	for _, r := range b.rows {
		if failure := (line{name: r.name, step: "Error", detail: r.cause}); r.cause != "" && !slices.Contains(b.reported, failure) {
			b.reported = append(b.reported, failure)
		}
	}

	return b.reported[before:]
}

// omitDetails clears the detail of the rows named in lines, because the error that ends the run prints those details.
func (b *board) omitDetails(lines progress) {
	for i := range b.rows {
		if r := &b.rows[i]; slices.ContainsFunc(lines, func(l line) bool { return l.name == r.name }) {
			r.detail = ""
			r.factual = true
		}
	}
}

// remaining returns a suffix such as ", 2 more nodes to go" for the nodes that still await their operation, or "".
func (b *board) remaining() string {
	if count := lists.Count(b.rows, func(r row) bool { return !r.pool && !r.operating && r.activity != done }); count > 0 {
		return ", " + prose.Plural(count, "more node") + " to go"
	}

	return ""
}

// unloggedLines returns the lines whose step or detail has lasted long enough and is not logged yet, and marks them as
// logged. A queued node is logged only with a detail, which it shows once no other node makes progress.
func (b *board) unloggedLines(now time.Time) progress {
	var lines progress

	for _, r := range b.rows {
		l := r.line
		logged := b.logged[r.name]
		newStep := l.step != logged.step && (l.activity == done || now.Sub(r.since) >= stepDelay)
		firstCrash := l.crashing && logged.detail == "" && now.Sub(r.since) >= detailDelay
		newDetail := firstCrash || (l.detail != "" && l.detail != logged.detail && now.Sub(r.detailSince) >= detailDelay)

		if !newDetail {
			l.detail = ""
		}

		if isNew := (newStep && !l.queued) || newDetail; !isNew || l.text() == "" {
			continue
		}

		b.logged[l.name] = l
		if l.operating {
			l.step += b.remaining()
		}

		lines = append(lines, l)
	}

	return lines
}

// blockedFor reports whether a row is blocked or down, none is working, and no step has changed for the period.
func (b *board) blockedFor(period time.Duration, now time.Time) bool {
	if slices.ContainsFunc(b.rows, func(r row) bool { return r.activity == working || now.Sub(r.since) < period }) {
		return false
	}

	return slices.ContainsFunc(b.rows, func(r row) bool {
		return r.activity == blocked || (r.activity == down && now.Sub(r.since) >= stuckPeriod)
	})
}
