// SPDX-License-Identifier: Apache-2.0

// Package lru is a typed form of the least-recently-used cache of k8s.io/utils.
package lru

import (
	"sync"

	"k8s.io/utils/lru"
)

// Cache holds a limited number of values. It is safe for concurrent use.
type Cache[K comparable, V any] struct {
	adding  sync.Mutex
	entries *lru.Cache
}

// New returns a Cache that evicts the least recently used entry once it has more than size.
func New[K comparable, V any](size int) *Cache[K, V] { return &Cache[K, V]{entries: lru.New(size)} }

// Get returns the value of a key, and whether it is cached.
func (c *Cache[K, V]) Get(key K) (V, bool) {
	entry, found := c.entries.Get(key)
	value, _ := entry.(V)

	return value, found
}

// Add sets the value of a key.
func (c *Cache[K, V]) Add(key K, value V) { c.entries.Add(key, value) }

// Remove drops a key.
func (c *Cache[K, V]) Remove(key K) { c.entries.Remove(key) }

// Len returns the number of entries.
func (c *Cache[K, V]) Len() int { return c.entries.Len() }

// GetOrAdd returns the value of a key, after setting it if there is none. Concurrent callers get the same value.
func (c *Cache[K, V]) GetOrAdd(key K, value V) V {
	c.adding.Lock()
	defer c.adding.Unlock()

	if cached, found := c.Get(key); found {
		return cached
	}

	c.Add(key, value)

	return value
}

// GetOrCompute returns the value of a key, after computing it if there is none. An error is not cached.
func (c *Cache[K, V]) GetOrCompute(key K, compute func() (V, error)) (V, error) {
	if cached, found := c.Get(key); found {
		return cached, nil
	}

	value, err := compute()
	if err != nil {
		return value, err
	}

	return c.GetOrAdd(key, value), nil
}
