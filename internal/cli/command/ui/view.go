// SPDX-License-Identifier: Apache-2.0

package ui

import (
	"fmt"
	"html/template"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/siderolabs/gen/xslices"
	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/maesh-dev/ichor/internal/cli/command/ui/fleet"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

var templateFuncs = template.FuncMap{
	"ago":     ago,
	"exact":   func(t time.Time) string { return t.UTC().Format(time.RFC3339) },
	"plural":  prose.Plural,
	"lower":   func(value any) string { return strings.ToLower(fmt.Sprint(value)) },
	"badge":   func(t tone, text string) status { return status{t, text} },
	"notices": shownNotices,
}

// ago formats the time since t. It omits seconds, so that a panel does not change with every update.
func ago(t time.Time) string {
	if elapsed := time.Since(t); elapsed >= time.Minute {
		return duration.ShortHumanDuration(elapsed) + " ago"
	}

	return "just now"
}

// maxNotices keeps a panel readable if every kind fails for the same reason.
const maxNotices = 3

type noticeView struct {
	fleet.Notice

	Status status
}

var noticeTones = map[fleet.NoticeKind]tone{fleet.Loading: toneBusy, fleet.Unavailable: toneBad, fleet.Stale: toneWarn, fleet.Note: toneInfo}

func shownNotices(notices []fleet.Notice) []noticeView {
	unique := xslices.Deduplicate(notices, func(notice fleet.Notice) string { return notice.Message })
	shown := xslices.Map(unique, func(notice fleet.Notice) noticeView {
		return noticeView{notice, status{noticeTones[notice.Kind], string(notice.Kind)}}
	})

	if rest := len(shown) - maxNotices; rest > 1 { // A summary of one notice would save no line.
		shown = shown[:maxNotices+1]
		shown[maxNotices].Message = fmt.Sprintf("%d more reads have problems", rest)
	}

	return shown
}

// pager describes the shown part of a list. Its links are empty at the ends.
type pager struct {
	From, To, Total int
	Previous, Next  string

	// Param is the query parameter that holds the page number.
	Param string
}

func paginate[T any](r *request, param string, items []T, size int) ([]T, pager) {
	number, _ := strconv.Atoi(r.query(param)) // An invalid number selects the first page.
	number = max(1, min(number, (len(items)+size-1)/size))

	start := (number - 1) * size
	p := pager{From: start + 1, To: min(start+size, len(items)), Total: len(items), Param: param}

	if number > 1 {
		p.Previous = r.with(param, strconv.Itoa(number-1))
	}

	if p.To < p.Total {
		p.Next = r.with(param, strconv.Itoa(number+1))
	}

	return items[start:p.To], p
}

func (r *request) with(param, value string) string {
	query := r.URL.Query()
	query.Set(param, value)

	return (&url.URL{Path: r.URL.Path, RawQuery: query.Encode()}).String()
}

func matches(search string, texts ...string) bool {
	search = strings.ToLower(search)

	return search == "" || slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(strings.ToLower(text), search) })
}

type fact struct{ Label, Value string }

func nonEmptyFacts(facts ...fact) []fact {
	return slices.DeleteFunc(facts, func(f fact) bool { return f.Value == "" })
}
