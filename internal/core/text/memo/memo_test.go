// SPDX-License-Identifier: Apache-2.0

package memo_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"testing"

	. "github.com/onsi/gomega"
	"go.yaml.in/yaml/v4"

	"github.com/maesh-dev/ichor/internal/core/text/memo"
)

func decodeAll(stream []byte) (documents []any, err error) {
	for decoder := yaml.NewDecoder(bytes.NewReader(stream)); ; {
		var document any

		if err := decoder.Decode(&document); errors.Is(err, io.EOF) {
			return documents, nil
		} else if err != nil {
			return nil, err
		}

		documents = append(documents, document)
	}
}

func TestCacheKeepsOnlyTheMostRecentTexts(t *testing.T) {
	g := NewWithT(t)
	cache := memo.New[string](2)

	var parsed []string

	for _, text := range []string{"a", "b", "a", "c", "a", "b"} {
		g.Expect(cache.Parse([]byte(text), func(data []byte) (string, error) {
			parsed = append(parsed, string(data))

			return string(data), nil
		})).To(Equal(text))
	}

	g.Expect(parsed).To(Equal([]string{"a", "b", "c", "b"}))
}

func TestStreamsShareOnlyEqualDocuments(t *testing.T) {
	g := NewWithT(t)
	cache := memo.New[[]any](memo.Documents)

	var parsed []string

	record := func(data []byte) ([]any, error) {
		parsed = append(parsed, string(data))

		return decodeAll(data)
	}

	g.Expect(memo.ParseStream(cache, []byte("a\n---\nw1\n---\nb\n"), record)).To(Equal([]any{"a", "w1", "b"}))
	g.Expect(memo.ParseStream(cache, []byte("a\n---\nw2\n---\nb\n"), record)).To(Equal([]any{"a", "w2", "b"}))
	g.Expect(parsed).To(Equal([]string{"a\n", "---\nw1\n", "---\nb\n", "---\nw2\n"}))
}

func TestCachedStreamEqualsTheWholeStream(t *testing.T) {
	for name, stream := range map[string]string{
		"nothing":                   "",
		"empty documents":           "---\n---\n---\na: 1\n---\n",
		"separator in a block":      "a: |\n  x\n  ---\n  y\n---\nb: 1\n",
		"separator in quotes":       "a: \"x\n---\ny\"\n",
		"kept line breaks":          "a: |+\n  x\n\n---\nb: 1\n",
		"other separators":          "a: 1\r\n---\r\nb: 1\n--- # c\nc: 1\n...\n---\nd: 1",
		"alias of another document": "a: &x 1\n---\nb: *x\n",
		"directive":                 "a: 1\n...\n%TAG !e! tag:yaml.org,2002:\n---\nb: !e!str 1\n",
		"error in a later document": "a: 1\n---\nb: 1\nc: [\n",
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			cache := memo.New[[]any](memo.Documents)
			want, wantErr := decodeAll([]byte(stream))

			for range 2 {
				got, err := memo.ParseStream(cache, []byte(stream), decodeAll)
				g.Expect(got).To(Equal(want))
				g.Expect(fmt.Sprint(err)).To(Equal(fmt.Sprint(wantErr)))
			}
		})
	}
}
