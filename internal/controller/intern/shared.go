// SPDX-License-Identifier: Apache-2.0

package intern

import (
	"hash/maphash"
	"maps"
	"sync"
)

const (
	// maxTexts, maxTextBytes and maxMaps limit the intern tables. Exceeding them only causes duplicates.
	maxTexts     = 8192
	maxTextBytes = 2 << 20
	maxMaps      = 1024

	// maxTextLength limits interned strings. Longer ones rarely repeat.
	maxTextLength = 4096
)

// Shared interns strings and maps that decoding would duplicate in many cached objects, such as label keys, kinds,
// cluster names and MachineSet labels. It is safe for concurrent use.
type Shared struct {
	seed maphash.Seed

	mu    sync.Mutex
	texts map[string]string
	bytes int
	maps  map[uint64]map[string]string
}

// NewShared returns an empty Shared.
func NewShared() *Shared {
	return &Shared{seed: maphash.MakeSeed(), texts: map[string]string{}, maps: map[uint64]map[string]string{}}
}

// Text returns the interned copy of text.
func (s *Shared) Text(text string) string {
	s.mu.Lock()
	defer s.mu.Unlock()

	return s.text(text)
}

func (s *Shared) text(text string) string {
	if text == "" || len(text) > maxTextLength {
		return text
	}

	if known, ok := s.texts[text]; ok {
		return known
	}

	// Bound the memory by starting over. Strings that were already returned stay valid.
	if len(s.texts) >= maxTexts || s.bytes+len(text) > maxTextBytes {
		clear(s.texts)

		s.bytes = 0
	}

	s.texts[text] = text
	s.bytes += len(text)

	return text
}

// Map returns the interned copy of values, which must not be modified. It returns nil for nil.
func (s *Shared) Map(values map[string]string) map[string]string {
	if values == nil {
		return nil
	}

	sum := s.sum(values)

	s.mu.Lock()
	defer s.mu.Unlock()

	// Guard against hash collisions.
	if known, ok := s.maps[sum]; ok && maps.Equal(known, values) {
		return known
	}

	if len(s.maps) >= maxMaps {
		clear(s.maps)
	}

	shared := make(map[string]string, len(values))
	for key, value := range values {
		shared[s.text(key)] = s.text(value)
	}

	s.maps[sum] = shared

	return shared
}

// sum returns an order-independent hash.
func (s *Shared) sum(values map[string]string) (sum uint64) {
	for key, value := range values {
		sum += maphash.Comparable(s.seed, [2]string{key, value})
	}

	return sum
}
