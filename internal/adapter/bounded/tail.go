// SPDX-License-Identifier: Apache-2.0

package bounded

import "bytes"

// Tail keeps the last Limit bytes of a log.
type Tail struct {
	Limit int

	kept []byte
}

func (t *Tail) Write(more []byte) (int, error) {
	t.kept = append(t.kept, more...)

	// One more byte shows whether the kept ones start a line.
	if needed := t.Limit + 1; len(t.kept) > 2*needed {
		t.kept = bytes.Clone(t.kept[len(t.kept)-needed:])
	}

	return len(more), nil
}

// String returns the lines that fit. It never starts within a line, because a part of a secret could not be masked.
func (t *Tail) String() string {
	if len(t.kept) <= t.Limit {
		return string(t.kept)
	}

	_, lines, _ := bytes.Cut(t.kept[len(t.kept)-t.Limit-1:], []byte("\n"))

	return string(lines)
}
