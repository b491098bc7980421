// SPDX-License-Identifier: Apache-2.0

package prose

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"
)

const (
	// maxNamed limits how many errors, or objects per error, a message lists.
	maxNamed = 5

	// maxLength limits each item in bytes, because a condition message may have at most 32768 characters.
	maxLength = 1024

	ellipsis = "..."
)

// Shorten makes text Printable, and truncates it to 1024 bytes at a character boundary. "..." marks the cut.
// An accept command is kept.
func Shorten(text string) string { return ShortenTo(text, maxLength) }

// maxWithOffer is the limit of a message in a status.
const maxWithOffer = 8000

// ShortenForStatus is like Shorten, but grows for a long sentence with an accept command, which needs all its subjects.
func ShortenForStatus(text string) string {
	var offer string
	if start := strings.LastIndex(text, acceptCommand); start >= 0 {
		offer = text[strings.LastIndex(text[:start], ". ")+1:]
	}

	return ShortenTo(text, min(max(maxLength, 2*len(offer)), maxWithOffer))
}

// ShortenTo is like Shorten with a custom byte limit, which must be at least 3 to fit the ellipsis.
func ShortenTo(text string, limit int) string {
	if text = Printable(text); len(text) <= limit {
		return text
	}

	offer := offerBeyond(text, limit)

	return strings.ToValidUTF8(text[:limit-len(ellipsis)-len(offer)], "") + ellipsis + offer
}

// offerBeyond returns the last sentence with an accept command, if the limit would cut that command off. Nothing else
// tells the user its ID. Of a sentence that needs more than three quarters of the limit, it returns the end.
func offerBeyond(text string, limit int) string {
	start := strings.LastIndex(text, acceptCommand)
	if start < 0 {
		return ""
	}

	end := start + len(quotedCommand.FindString(text[start:]))
	from := max(strings.LastIndex(text[:start], ". ")+1, end-limit*3/4)

	if end <= limit-len(ellipsis) || from > start {
		return ""
	}

	return strings.ToValidUTF8(text[from:end], "")
}

// Message is Shorten for the whole message of a condition. The API server would reject a status with a longer one.
func Message(text string) string { return ShortenTo(text, 32768) }

// InLine is like Printable but also escapes newlines. Use it for user-supplied names and keys.
func InLine(text string) string { return strings.ReplaceAll(Printable(text), "\n", `\n`) }

// Printable escapes control characters, Unicode line separators and bidirectional controls, so that text is safe in
// terminals and conditions. It keeps newlines and tabs.
func Printable(text string) string { return Escape(text, isControl) }

// Escape replaces each selected character with its \u escape sequence.
func Escape(text string, selected func(rune) bool) string {
	if !strings.ContainsFunc(text, selected) {
		return text
	}

	var b strings.Builder

	for _, r := range text {
		if selected(r) {
			fmt.Fprintf(&b, `\u%04x`, r)
		} else {
			b.WriteRune(r)
		}
	}

	return b.String()
}

func isControl(r rune) bool {
	return r != '\n' && r != '\t' && (unicode.IsControl(r) || unicode.In(r, unicode.Bidi_Control, unicode.Zl, unicode.Zp))
}

// Named joins the parts after sorting, shortening, deduplicating and capping them ("a; b; and 3 more"). The result does
// not depend on their order.
func Named(parts []string) string { return list(sorted(parts), "; ", "; and %d more") }

// Names is like Named but separates with commas: "a, b and 3 more".
func Names(names []string) string { return list(sorted(names), ", ", " and %d more") }

// InOrder is like Named but preserves the order.
func InOrder(parts []string) string { return list(parts, "; ", "; and %d more") }

// JoinNonEmpty joins the parts that are not empty.
func JoinNonEmpty(separator string, parts ...string) string {
	return strings.Join(slices.DeleteFunc(slices.Clone(parts), func(part string) bool { return part == "" }), separator)
}

// WithCause appends the cause to a message, if there is one.
func WithCause(what, why string) string {
	if why == "" {
		return what
	}

	return what + ": " + why
}

// RootCause returns the last part of a chain of wrapped errors. The earlier ones may hold URLs with credentials.
func RootCause(message string) string {
	parts := strings.Split(message, ": ")

	return parts[len(parts)-1]
}

func sorted(parts []string) []string { return slices.Sorted(slices.Values(parts)) }

func list(parts []string, separator, more string) string {
	each := make([]string, 0, len(parts))

	for _, part := range parts {
		if part = Shorten(part); !slices.Contains(each, part) {
			each = append(each, part)
		}
	}

	return capped(each, separator, more)
}

func capped(each []string, separator, more string) string {
	if rest := len(each) - maxNamed; rest > 0 {
		return strings.Join(each[:maxNamed], separator) + fmt.Sprintf(more, rest)
	}

	return strings.Join(each, separator)
}

// Findings groups objects by message. The zero value is ready to use.
type Findings struct{ objects map[string][]string }

// Add records a message for an object.
func (f *Findings) Add(object, message string) {
	if f.objects == nil {
		f.objects = map[string][]string{}
	}

	message = Shorten(message)
	f.objects[message] = append(f.objects[message], object)
}

// Empty reports whether there are no findings.
func (f *Findings) Empty() bool { return len(f.objects) == 0 }

// String lists each message once, after its objects: "Machine a, Machine b and 3 more: does not render; Machine c:
// ...". It sorts by first object to keep condition messages stable.
func (f *Findings) String() string {
	parts := make([]string, 0, len(f.objects))
	for _, message := range slices.Sorted(maps.Keys(f.objects)) {
		parts = append(parts, Names(f.objects[message])+": "+message)
	}

	slices.Sort(parts)

	return capped(parts, "; ", "; and %d more")
}

// Plural formats a count of a noun whose plural ends in "s": "1 host", "2 hosts".
func Plural(n int, what string) string {
	if n == 1 {
		return "1 " + what
	}

	return fmt.Sprintf("%d %ss", n, what)
}
