// SPDX-License-Identifier: Apache-2.0

// Package memo remembers what texts parse to, so that the configs of many machines are parsed once where they agree.
package memo

import (
	"bytes"

	"k8s.io/utils/lru"
)

// Documents is a capacity for far more than the documents of one machine config.
const Documents = 2048

// Cache holds the results for the most recently parsed texts. It is safe for concurrent use. A nil Cache holds
// nothing.
type Cache[T any] struct {
	entries *lru.Cache
}

// New returns a Cache for a limited number of texts.
func New[T any](capacity int) *Cache[T] { return &Cache[T]{lru.New(capacity)} }

// Parse returns what parse, which must be the same in each call, returns for the text. Callers share the result, and
// must not modify it. An error is not cached.
func (c *Cache[T]) Parse(text []byte, parse func([]byte) (T, error)) (T, error) {
	if c == nil {
		return parse(text)
	}

	key := string(text)

	if entry, cached := c.entries.Get(key); cached {
		result, _ := entry.(T)

		return result, nil
	}

	result, err := parse(text)
	if err == nil {
		c.entries.Add(key, result)
	}

	return result, err
}

// ParseStream returns what parse returns for a YAML stream, but caches each document by itself. parse must return the
// items of a stream's documents in their order.
func ParseStream[T any](c *Cache[[]T], stream []byte, parse func([]byte) ([]T, error)) ([]T, error) {
	if c == nil {
		return parse(stream)
	}

	var all []T

	for rest := stream; len(rest) > 0; {
		document := firstDocument(rest)
		rest = rest[len(document):]

		items, err := c.Parse(document, parse)
		if err != nil {
			// The document may need an anchor or a directive of another, and the error must count the lines of all.
			return parse(stream)
		}

		all = append(all, items...)
	}

	return all, nil
}

// firstDocument returns the stream up to the next "---" line, which YAML allows in no value.
func firstDocument(stream []byte) []byte {
	if end := bytes.Index(stream, []byte("\n---\n")); end >= 0 {
		return stream[:end+1]
	}

	return stream
}
