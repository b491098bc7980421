// SPDX-License-Identifier: Apache-2.0

package prose

import (
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/maesh-dev/ichor/test/framework/check"
)

// A list in a message has no duplicates, and shows at most five entries. Named sorts and joins with semicolons, Names
// sorts and joins with commas, and InOrder keeps the order. many runs from "fault 8" down to "fault 0". Each case has
// the result, then the expected text.
func TestNameListsAreSortedAndCapped(t *testing.T) {
	many := make([]string, 9)
	for i := range many {
		many[len(many)-1-i] = fmt.Sprintf("fault %d", i)
	}

	tests := map[string]struct {
		got, want string
	}{
		"none":         {Named(nil), ""},
		"sorted, once": {Named([]string{"b", "a", "b"}), "a; b"},
		"capped":       {Named(many), "fault 0; fault 1; fault 2; fault 3; fault 4; and 4 more"},
		"names":        {Names([]string{"w-2", "w-1", "w-2"}), "w-1, w-2"},
		"in order":     {InOrder([]string{"b", "a", "b"}), "b; a"},
		"the first":    {InOrder(many), "fault 8; fault 7; fault 6; fault 5; fault 4; and 4 more"},
		"capped names": {Names(many), "fault 0, fault 1, fault 2, fault 3, fault 4 and 4 more"},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			check.EqualIn(t, name, test.want, test.got)
		})
	}
}

// Shorten limits a text to maxLength bytes without splitting a character, and leaves a shorter text unchanged. The
// texts have characters of one to four bytes, at varying offsets and lengths around the limit.
func TestShortenCutsAtCharacterBoundaries(t *testing.T) {
	for length := maxLength - 5; length < maxLength+5; length++ {
		for _, character := range []string{"a", "ä", "節", "🦀"} {
			text := strings.Repeat("x", length%4) + strings.Repeat(character, length/len(character))

			got := Shorten(text)
			if len(got) > maxLength || !utf8.ValidString(got) {
				t.Errorf("%d bytes of %s: %d bytes, valid: %v", len(text), character, len(got), utf8.ValidString(got))
			}

			if len(text) <= maxLength && got != text {
				t.Errorf("a text of %d bytes was cut", len(text))
			}
		}
	}
}

// The limit of 5 bytes includes the ellipsis. Each of ä, ö and ü takes two bytes.
func TestShortenedTextRespectsTheByteLimit(t *testing.T) {
	for text, want := range map[string]string{"short": "short", "longer": "lo...", "äöü": "ä..."} {
		t.Run(text, func(t *testing.T) {
			check.Equal(t, want, ShortenTo(text, 5))
		})
	}
}

// Findings merges the same finding on many Machines into one entry of its message, whatever the order in which they were added.
func TestSameFindingOnManyMachinesIsReportedOnce(t *testing.T) {
	var forth, back Findings

	add := func(f *Findings, i int) {
		f.Add(fmt.Sprintf("Machine w-%d", i), "does not render")

		if i%2 == 0 {
			f.Add(fmt.Sprintf("Machine w-%d", i), "has no disk")
		}
	}

	for i := range 8 {
		add(&forth, i)
		add(&back, 7-i)
	}

	want := "Machine w-0, Machine w-1, Machine w-2, Machine w-3, Machine w-4 and 3 more: does not render; " +
		"Machine w-0, Machine w-2, Machine w-4, Machine w-6: has no disk"
	for _, got := range []string{forth.String(), back.String()} {
		check.Equal(t, want, got)
	}

	var none Findings
	if !none.Empty() || none.String() != "" || forth.Empty() {
		t.Error("emptiness is reported wrongly")
	}
}

// The text of Findings stays within the size limit of a condition message, however many findings there are and however
// long they are.
func TestFindingsStayWithinTheConditionMessageSizeLimit(t *testing.T) {
	var f Findings

	for i := range 300 {
		f.Add("Machine "+strings.Repeat("n", 253)+fmt.Sprint(i), strings.Repeat("節", 5000)+fmt.Sprint(i%20))
	}

	if got := f.String(); len(got) > 32768 || !utf8.ValidString(got) {
		t.Errorf("%d bytes, valid: %v", len(got), utf8.ValidString(got))
	}
}

// A user-supplied name must not be able to control the terminal. Each text maps to the result of Printable, which
// escapes control characters other than newlines and tabs, and to that of InLine, which escapes newlines too.
func TestControlCharactersAreMadePrintable(t *testing.T) {
	for text, want := range map[string][2]string{
		"plain, and Ä":          {"plain, and Ä", "plain, and Ä"},
		"a\x7fb\u0085\x1b[31mc": {`a\u007fb\u0085\u001b[31mc`, `a\u007fb\u0085\u001b[31mc`},
		"a\u202eb\u2028c":       {`a\u202eb\u2028c`, `a\u202eb\u2028c`},
		"two\n\tlines":          {"two\n\tlines", `two\n` + "\tlines"},
	} {
		t.Run(text, func(t *testing.T) {
			check.Equal(t, want, [2]string{Printable(text), InLine(text)})
		})
	}
}

func TestShortenKeepsTheLastAcceptCommand(t *testing.T) {
	long := strings.Repeat("é", 600)
	offer := "To give up [a b], run " + Command("accept", "id", "--cluster", "c")

	for name, test := range map[string]struct{ text, suffix string }{
		"at the end":              {long + ". " + offer, "é... " + offer},
		"before another sentence": {long + ". " + offer + ". More", "é... " + offer},
		"in a long sentence":      {long + offer, "é" + offer},
		"before the cut":          {offer + ". " + long, "é..."},
	} {
		t.Run(name, func(t *testing.T) {
			got := Shorten(test.text)
			if len(got) > 1024 || !utf8.ValidString(got) || !strings.HasSuffix(got, test.suffix) || strings.Count(got, offer) != 1 {
				t.Errorf("got %d bytes: %s", len(got), got)
			}
		})
	}
}
