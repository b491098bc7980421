// SPDX-License-Identifier: Apache-2.0

package lru

import (
	"errors"
	"testing"

	"github.com/maesh-dev/ichor/test/framework/check"
)

func TestGetOrAddKeepsTheFirstValue(t *testing.T) {
	cache := New[string, int](1)
	cache.GetOrAdd("key", 1)

	check.Equal(t, 1, cache.GetOrAdd("key", 2))
}

func TestGetOrComputeCachesValuesButNotErrors(t *testing.T) {
	cache := New[string, int](1)
	failure := errors.New("failed")
	fail := func() (int, error) { return 0, failure }

	if _, err := cache.GetOrCompute("key", fail); !errors.Is(err, failure) {
		t.Fatalf("got error %v, want %v", err, failure)
	}

	if got, err := cache.GetOrCompute("key", func() (int, error) { return 1, nil }); got != 1 || err != nil {
		t.Fatalf("after an error: got %d, %v, want 1", got, err)
	}

	if got, err := cache.GetOrCompute("key", fail); got != 1 || err != nil {
		t.Errorf("after a success: got %d, %v, want 1", got, err)
	}
}
