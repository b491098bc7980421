// SPDX-License-Identifier: Apache-2.0

package invariants

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Search scans logs and all objects other than Secrets, including conditions and events, for secret values. It is safe
// for concurrent use.
type Search struct {
	client client.Client
	kinds  []kind
	logs   []string

	mu      sync.Mutex
	written Texts
	// searched holds the number of bytes of each log that a search has read.
	searched map[string]int64
}

// kind is an API kind whose objects Search lists and scans for secret values.
type kind struct {
	schema.GroupVersionKind

	namespaced bool
}

// NewSearch returns a Search of a management cluster and the log files that match the patterns. It needs admin access.
func NewSearch(config *rest.Config, c client.Client, logs ...string) (*Search, error) {
	d, err := discovery.NewDiscoveryClientForConfig(config)
	if err != nil {
		return nil, fmt.Errorf("search for secrets: %w", err)
	}

	served, err := d.ServerPreferredResources()
	if err != nil {
		return nil, fmt.Errorf("search for secrets: kinds: %w", err)
	}

	s := &Search{client: c, logs: logs, written: Texts{}, searched: map[string]int64{}}

	for _, list := range served {
		version, err := schema.ParseGroupVersion(list.GroupVersion)
		if err != nil {
			return nil, fmt.Errorf("search for secrets: kinds: %w", err)
		}

		for _, resource := range list.APIResources {
			if slices.Contains(resource.Verbs, "list") && (version.Group != "" || resource.Kind != "Secret") {
				s.kinds = append(s.kinds, kind{GroupVersionKind: version.WithKind(resource.Kind), namespaced: resource.Namespaced})
			}
		}
	}

	return s, nil
}

// At returns a Search of another management cluster, and of further logs. It continues in the logs of s, and knows the
// values that s has seen.
func (s *Search) At(config *rest.Config, c client.Client, logs ...string) (*Search, error) {
	there, err := NewSearch(config, c, slices.Concat(s.logs, logs)...)
	if err != nil {
		return nil, err
	}

	s.mu.Lock()
	defer s.mu.Unlock()

	there.written, there.searched = maps.Clone(s.written), maps.Clone(s.searched)

	return there, nil
}

// Wrote adds a value that a test wrote to a Secret to the values searched for, in case the Secret is overwritten before
// the search runs. origin identifies the value in reports.
func (s *Search) Wrote(value, origin string) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.written.Add(value, origin)
}

// Texts returns the values to search for, from the Secrets in a namespace, or in all, and those seen by earlier searches.
func (s *Search) Texts(ctx context.Context, namespace string) (Texts, error) {
	list := &corev1.SecretList{}
	if err := s.client.List(ctx, list, client.InNamespace(namespace)); err != nil {
		return nil, fmt.Errorf("search for secrets: %w", err)
	}

	s.mu.Lock()
	defer s.mu.Unlock()

	for i := range list.Items {
		if err := s.written.AddSecret(&list.Items[i]); err != nil {
			return nil, fmt.Errorf("search for secrets: %w", err)
		}
	}

	return maps.Clone(s.written), nil
}

// Leaks reports the origin and location of each leaked secret, never its value. It searches the objects in namespace, and the
// lines that were logged since the last search. If namespace is empty, it searches all objects and the whole logs.
func (s *Search) Leaks(ctx context.Context, namespace string) ([]string, error) {
	texts, err := s.Texts(ctx, namespace)
	if err != nil {
		return nil, err
	}

	places := map[string]string{}
	if err := s.readLogs(places, namespace == ""); err != nil {
		return nil, fmt.Errorf("search for secrets: %w", err)
	}

	// Each consistent list waits up to 100 ms for the API server's cache, so list all kinds concurrently.
	var lists errgroup.Group

	found := make([]map[string]string, len(s.kinds))
	for i, each := range s.kinds {
		found[i] = map[string]string{}

		lists.Go(func() error { return s.readObjects(ctx, each, namespace, found[i]) })
	}

	if err := lists.Wait(); err != nil {
		return nil, fmt.Errorf("search for secrets: %w", err)
	}

	for _, objects := range found {
		maps.Copy(places, objects)
	}

	return leaksIn(places, texts), nil
}

func (s *Search) readLogs(places map[string]string, whole bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()

	if whole {
		clear(s.searched)
	}

	for _, pattern := range s.logs {
		paths, err := filepath.Glob(pattern)
		if err != nil {
			return err
		}

		for _, path := range paths {
			content, err := readFrom(path, s.searched[path])
			if err != nil {
				return err
			}

			s.searched[path] += int64(bytes.LastIndexByte(content, '\n') + 1)
			places["the log "+filepath.Base(path)] = string(content)
		}
	}

	return nil
}

func readFrom(path string, offset int64) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}

	content, err := io.ReadAll(io.NewSectionReader(file, offset, math.MaxInt64-offset))

	return content, errors.Join(err, file.Close())
}

func (s *Search) readObjects(ctx context.Context, of kind, namespace string, places map[string]string) error {
	if namespace != "" && !of.namespaced {
		return nil
	}

	list := &unstructured.UnstructuredList{}
	list.SetGroupVersionKind(of.GroupVersionKind)

	// Ignore a kind that is no longer served: its CRD may have been deleted since discovery.
	if err := s.client.List(ctx, list, client.InNamespace(namespace)); err != nil {
		if meta.IsNoMatchError(err) {
			return nil
		}

		return client.IgnoreNotFound(err)
	}

	for _, object := range list.Items {
		content, err := json.Marshal(object.Object)
		if err != nil {
			return err
		}

		places[fmt.Sprintf("the %s %s", of.Kind, client.ObjectKeyFromObject(&object))] = string(content)
	}

	return nil
}

// leaksIn returns a description of each secret value from texts that occurs in places, which maps the name of a log or
// object to its content. The result is sorted by place.
func leaksIn(places map[string]string, texts Texts) []string {
	var leaks []string

	originsIn := texts.Finder()

	for _, place := range slices.Sorted(maps.Keys(places)) {
		origins := originsIn(places[place])
		slices.Sort(origins)

		for _, origin := range slices.Compact(origins) {
			leaks = append(leaks, fmt.Sprintf("%s has a value of %s", place, origin))
		}
	}

	return leaks
}

// checkSecrets searches the logs, and the cluster's namespace in each management cluster, for leaked secrets.
func (w *Watch) checkSecrets(ctx context.Context) error {
	w.mu.Lock()
	searches := slices.Clone(w.searches)
	w.mu.Unlock()

	var leaks []string

	for _, search := range searches {
		found, err := search.Leaks(ctx, w.options.Namespace)
		if err != nil {
			return err
		}

		leaks = append(leaks, found...)
	}

	w.mu.Lock()
	defer w.mu.Unlock()

	for _, leak := range leaks {
		w.fault(Secrets, "%s", leak)
	}

	return nil
}
