// SPDX-License-Identifier: Apache-2.0

package bounded

import "strings"

// Buffer collects text up to MaxKept. After a write has failed, Err reports that the text is incomplete.
type Buffer struct {
	text strings.Builder
	Err  error
}

func (b *Buffer) Write(more []byte) (int, error) {
	if b.text.Len()+len(more) > MaxKept {
		b.Err = ErrTooMuch

		return 0, b.Err
	}

	return b.text.Write(more)
}

func (b *Buffer) String() string { return b.text.String() }
