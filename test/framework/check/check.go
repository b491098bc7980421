// SPDX-License-Identifier: Apache-2.0

// Package check has the comparisons that tests without Gomega share. Only NoError ends the test.
package check

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// NoError ends the test if err is not nil. The details, such as the name of a file or its content, are printed with the error.
func NoError(t testing.TB, err error, details ...any) {
	t.Helper()

	if err != nil {
		t.Fatalf("%v"+strings.Repeat("\n%s", len(details)), append([]any{err}, details...)...)
	}
}

// Equal fails the test with the difference between want and got, if there is any.
func Equal[T any](t testing.TB, want, got T, options ...cmp.Option) {
	t.Helper()

	if diff := cmp.Diff(want, got, options...); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// EqualIn is Equal for the named case of a table.
func EqualIn[T any](t testing.TB, name string, want, got T) {
	t.Helper()

	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", name, diff)
	}
}

// Error fails the test unless err has exactly the text want. An empty text stands for no error.
func Error(t testing.TB, err error, want string) {
	t.Helper()

	if (err == nil) != (want == "") || (err != nil && err.Error() != want) {
		t.Errorf("got error %v, want %q", err, want)
	}
}

// ErrorContains fails the test unless the text of err contains want. An empty text stands for no error.
func ErrorContains(t testing.TB, err error, want string) {
	t.Helper()

	if (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
		t.Errorf("got error %v, want %q in it", err, want)
	}
}

// Contains fails the test unless text contains want.
func Contains(t testing.TB, text, want string) {
	t.Helper()

	if !strings.Contains(text, want) {
		t.Errorf("want %q in:\n%s", want, text)
	}
}
