// SPDX-License-Identifier: Apache-2.0

package up

import (
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"github.com/vbauerster/mpb/v8"
	"github.com/vbauerster/mpb/v8/decor"

	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// maxRows is the number of rows above which the finished ones are left out.
const maxRows = 20

var marks = map[activity]string{done: "✓", waiting: "·", working: "▸", down: "!", blocked: "!"}

type frame struct {
	rows        []string
	done, total int
	summary     string
}

func newFrame(rows []row, started, watchEnds, now time.Time) frame {
	var (
		f     frame
		width int
	)

	rows = slices.DeleteFunc(slices.Clone(rows), func(r row) bool { return r.text() == "" })
	for _, r := range rows {
		width = max(width, len(r.name))
	}

	for _, r := range rows {
		elapsed := now.Sub(r.since).Round(time.Second).String()

		if !r.pool {
			f.total++
		}

		if r.activity == done && !r.pool {
			f.done++
			elapsed = ""
		}

		// Show two cases as waiting: a blocker that is too new to have a detail, and a retained host, which is no success.
		mark := marks[r.activity]
		mayPass := (r.activity == down || r.activity == blocked) && r.detail == "" && !r.factual
		if retained := r.activity == done && r.pool; mayPass || retained {
			mark = marks[waiting]
		}

		if r.activity != done || len(rows) <= maxRows {
			f.rows = append(f.rows, fmt.Sprintf("%s %-*s %7s  %s", mark, width, r.name, elapsed, prose.InLine(r.text())))
		}
	}

	f.summary = fmt.Sprintf("%d of %d nodes done, %s", f.done, f.total, now.Sub(started).Round(time.Second))
	if now.Before(watchEnds) {
		f.summary += fmt.Sprintf(", watching the change for another %s", watchEnds.Sub(now).Round(time.Second))
	}

	return f
}

// screen redraws frames on a terminal. What is written to it appears above them.
type screen struct {
	*mpb.Progress

	frame atomic.Pointer[frame]
	rows  []*mpb.Bar
	total *mpb.Bar
}

func newScreen(terminal io.Writer) *screen {
	const barWidth, last = 30, 1 << 30

	s := &screen{Progress: mpb.New(mpb.WithOutput(terminal))}
	s.frame.Store(&frame{})
	s.total = s.AddBar(0, mpb.BarWidth(barWidth), mpb.BarPriority(last),
		mpb.AppendDecorators(decor.Any(func(decor.Statistics) string { return s.frame.Load().summary })))

	return s
}

// draw shows a frame. Each row is an empty progress bar whose label reads its text from the current frame.
func (s *screen) draw(f frame) {
	s.frame.Store(&f)
	s.total.SetTotal(int64(f.total), false)
	s.total.SetCurrent(int64(f.done))

	for i := len(s.rows); i < len(f.rows); i++ {
		bar, err := s.Add(0, nil, mpb.BarPriority(i), mpb.PrependDecorators(decor.Any(func(decor.Statistics) string {
			if rows := s.frame.Load().rows; i < len(rows) {
				return rows[i]
			}

			return ""
		})))
		if err != nil {
			return // The terminal is closed.
		}

		s.rows = append(s.rows, bar)
	}

	for _, unused := range s.rows[len(f.rows):] {
		unused.Abort(true)
	}

	s.rows = s.rows[:len(f.rows)]
}

// close leaves the last frame on the terminal.
func (s *screen) close() {
	for _, bar := range append(s.rows, s.total) {
		bar.Abort(false)
	}

	s.Wait()
}
