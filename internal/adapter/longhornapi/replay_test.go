// SPDX-License-Identifier: Apache-2.0

package longhornapi

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
)

// scriptedServer is an API server whose lists have some volumes at version 10, and no other objects. Only the
// watch of a replay sends events, so a cache always lags.
type scriptedServer struct {
	client.Reader

	volumes int

	// head is the response to a list of one volume, and events that to the watch of a replay.
	head   string
	events []string

	// hangs keeps the watch of a replay open after its events.
	hangs bool

	// watchesLast is when the server ends the watches of the cache.
	watchesLast time.Duration

	mu sync.Mutex

	// lists has the resource of each list, with the suffix "/1" for a list of one object.
	lists []string
}

func scriptedVolume(name string, version int, claim string) string {
	return fmt.Sprintf(`{"metadata":{"name":%q,"resourceVersion":"%d"},"status":{"currentNodeID":"a","kubernetesStatus":{"pvcName":%q}}}`, name, version, claim)
}

func scriptedEvent(action, name string, version int, claim string) string {
	return fmt.Sprintf(`{"type":%q,"object":%s}`, action, scriptedVolume(name, version, claim))
}

func scriptedBookmark(version int) string {
	return fmt.Sprintf(`{"type":"BOOKMARK","object":{"metadata":{"resourceVersion":"%d"}}}`, version)
}

func scriptedHead(version, count int) string {
	return fmt.Sprintf(`{"metadata":{"resourceVersion":"%d","continue":"c","remainingItemCount":%d},"items":[%s]}`, version, count-1, scriptedVolume("0", 1, ""))
}

// List locates Longhorn in the namespace that the caller tries first.
func (*scriptedServer) List(_ context.Context, list client.ObjectList, options ...client.ListOption) error {
	node := unstructured.Unstructured{}
	node.SetNamespace((&client.ListOptions{}).ApplyOptions(options).Namespace)
	list.(*unstructured.UnstructuredList).Items = []unstructured.Unstructured{node}

	return nil
}

func (s *scriptedServer) RoundTrip(request *http.Request) (*http.Response, error) {
	body, open := s.respond(request)
	reader, writer := io.Pipe()

	go func() {
		_, _ = io.WriteString(writer, body) // The client may hang up.

		select {
		case <-time.After(open):
		case <-request.Context().Done():
		}

		writer.CloseWithError(request.Context().Err())
	}()

	return &http.Response{StatusCode: http.StatusOK, Body: reader}, nil
}

// respond returns a response, and how long it stays open.
func (s *scriptedServer) respond(request *http.Request) (body string, open time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()

	query := request.URL.Query()
	resource := request.URL.Path[strings.LastIndex(request.URL.Path, "/")+1:]

	switch {
	case query.Get("timeoutSeconds") == "300":
		return "", s.watchesLast
	case query.Has("watch") && s.hangs:
		return strings.Join(s.events, "\n"), time.Hour
	case query.Has("watch"):
		return strings.Join(s.events, "\n"), 0
	case query.Get("limit") == "1":
		s.lists = append(s.lists, resource+"/1")

		return s.head, 0
	}

	s.lists = append(s.lists, resource)

	var items []string

	for i := 0; resource == "volumes" && i < s.volumes; i++ {
		items = append(items, scriptedVolume(fmt.Sprint(i), 1, ""))
	}

	return `{"metadata":{"resourceVersion":"10"},"items":[` + strings.Join(items, ",") + `]}`, 0
}

// takeLists returns the lists since its last call.
func (s *scriptedServer) takeLists() []string {
	s.mu.Lock()
	defer s.mu.Unlock()

	lists := s.lists
	s.lists = nil

	return lists
}

// watched is a cache of a scriptedServer.
type watched struct {
	ctx    context.Context
	cache  *Cache
	source Source
}

func (s *scriptedServer) watch(t *testing.T) watched {
	w := watched{ctx: t.Context(), cache: NewCache(time.Hour), source: Source{Reader: s, Config: &rest.Config{Host: "http://127.0.0.1", Transport: s}}}
	t.Cleanup(w.cache.stop)

	NewWithT(t).Expect(w.cached().Installed()).To(BeTrue())

	return w
}

func (w watched) cached() *longhorn.State {
	return w.cache.State(w.ctx, client.ObjectKey{}, "storage", func() (Source, error) { return w.source, nil })
}

func (w watched) fresh(namespace string) *longhorn.State {
	return w.cache.Fresh(w.ctx, client.ObjectKey{}, namespace, w.source)
}

// claimsOf returns the names of the volumes that have a claim, each with that claim, and the number of all volumes.
func claimsOf(state *longhorn.State) (claims []string, count int) {
	volumes := state.Reboot(storage.Request{Node: "a", Policy: storage.PolicyOf(nil)}).Volumes

	for _, v := range volumes {
		if v.PVC != "" {
			claims = append(claims, v.Name+"="+v.PVC)
		}
	}

	return claims, len(volumes)
}

const cachedVolumes = maxListed + 1

// The cache is at version 10. A fresh state has exactly the changes up to the version of the list, and the cache none.
func TestFreshStateIsTheCacheAdvancedToTheVersionOfTheList(t *testing.T) {
	for name, test := range map[string]struct {
		version, count int
		events         []string
		claims         []string
	}{
		"no write anywhere":     {version: 10, count: cachedVolumes},
		"no write of this kind": {version: 20, count: cachedVolumes, events: []string{scriptedBookmark(20)}},
		"create": {
			version: 20, count: cachedVolumes + 1, claims: []string{"new=x"},
			events: []string{scriptedEvent("ADDED", "new", 20, "x")},
		},
		"update after an older bookmark": {
			version: 20, count: cachedVolumes, claims: []string{"7=x"},
			events: []string{scriptedBookmark(12), scriptedEvent("MODIFIED", "7", 15, "x"), scriptedBookmark(25)},
		},
		"delete": {version: 20, count: cachedVolumes - 1, events: []string{scriptedEvent("DELETED", "7", 15, "x"), scriptedBookmark(20)}},
		"write after the list": {
			version: 20, count: cachedVolumes, claims: []string{"7=x"},
			events: []string{scriptedEvent("MODIFIED", "7", 19, "x"), scriptedEvent("MODIFIED", "8", 21, "y")},
		},
		"versions of different lengths": {
			version: 100, count: cachedVolumes, claims: []string{"7=y"},
			events: []string{scriptedEvent("MODIFIED", "7", 99, "x"), scriptedEvent("MODIFIED", "7", 100, "y")},
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				g := NewWithT(t)
				server := &scriptedServer{volumes: cachedVolumes, head: scriptedHead(test.version, test.count), events: test.events, watchesLast: watchDuration}
				w := server.watch(t)
				order := strings.Replace(strings.Join(server.takeLists(), " "), " volumes ", " volumes/1 ", 1)

				<-time.After(2 * watchDuration) // A watch that lasts its duration is resumed.

				fresh := w.fresh("storage")
				claims, count := claimsOf(fresh)
				g.Expect(claims).To(Equal(test.claims))
				g.Expect(count).To(Equal(test.count))
				g.Expect(fresh.Cached()).To(BeFalse())
				g.Expect(strings.Join(server.takeLists(), " ")).To(Equal(order))

				<-time.After(2 * maxIndexAge)

				claims, count = claimsOf(w.cached())
				g.Expect(claims).To(BeEmpty())
				g.Expect(count).To(Equal(cachedVolumes))
			})
		})
	}
}

func TestFreshStateOfFewObjectsIsListed(t *testing.T) {
	server := &scriptedServer{volumes: maxListed, watchesLast: watchDuration}
	w := server.watch(t)
	lists := server.takeLists()

	g := NewWithT(t)
	g.Expect(w.fresh("storage").Installed()).To(BeTrue())
	g.Expect(server.takeLists()).To(Equal(lists))
}

// The cache is at version 10. Unless a replay is complete, none of its changes count and all objects are listed. A cache
// that may not be an earlier state of the cluster is dropped.
func TestFreshStateIsListedUnlessTheReplayIsComplete(t *testing.T) {
	change := scriptedEvent("MODIFIED", "7", 15, "x")
	complete := []string{change, scriptedBookmark(20)}
	current := scriptedHead(20, cachedVolumes)

	for name, test := range map[string]struct {
		head                        string
		events                      []string
		hangs, interrupted, dropped bool
		namespace                   string
	}{
		"watch ends":          {head: current, events: []string{change}},
		"watch hangs":         {head: current, events: []string{change}, hangs: true},
		"bookmark is too old": {head: current, events: []string{change, scriptedBookmark(19)}},
		"history has expired": {head: current, events: []string{`{"type":"ERROR","object":{"code":410,"message":"too old resource version"}}`}},
		"event is cut off":    {head: current, events: []string{change[:40]}},
		"event is invalid":    {head: current, events: []string{`{"type":"ADDED","object":{"metadata":{"resourceVersion":"20"},"spec":1}}`}},
		"event lacks version": {head: current, events: []string{`{"type":"BOOKMARK","object":{}}`, change, scriptedBookmark(20)}},
		"list is cut off":     {head: current[:40], events: complete},
		"list lacks count":    {head: `{"metadata":{"resourceVersion":"20","continue":"c"},"items":[]}`, events: complete},
		"list lacks version":  {head: strings.Replace(current, `"20"`, `""`, 1), events: complete},
		"another namespace":   {head: current, events: complete, namespace: "-other"},
		"cache is ahead":      {head: scriptedHead(9, cachedVolumes), events: complete, dropped: true},
		"counts differ":       {head: scriptedHead(20, cachedVolumes+1), events: complete, dropped: true},
		"cache's watch ended": {head: current, events: complete, interrupted: true, dropped: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				g := NewWithT(t)
				server := &scriptedServer{volumes: cachedVolumes, head: test.head, events: test.events, hangs: test.hangs, watchesLast: watchDuration}
				if test.interrupted {
					server.watchesLast = time.Minute
				}

				w := server.watch(t)
				server.takeLists()
				<-time.After(2 * time.Minute)

				claims, count := claimsOf(w.fresh("storage" + test.namespace))
				g.Expect(claims).To(BeEmpty())
				g.Expect(count).To(Equal(cachedVolumes))
				g.Expect(server.takeLists()).To(ContainElement("volumes"))

				g.Expect(w.cached().Installed()).To(BeTrue())
				g.Expect(len(server.takeLists()) > 0).To(Equal(test.dropped))
			})
		})
	}
}
