// SPDX-License-Identifier: Apache-2.0

package longhornapi

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"

	"github.com/maesh-dev/ichor/internal/adapter/bounded"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
)

const (
	pageSize = 500

	// watchDuration is how long the API server keeps one watch open.
	watchDuration = 5 * time.Minute
)

// errKubeconfig replaces the errors of client-go, which may quote the kubeconfig.
var errKubeconfig = errors.New("the kubeconfig cannot be used")

// api lists and watches the objects of one Longhorn installation. It decodes each object from the response straight
// into its trimmed type. Decoding into unstructured objects first would be slower than the API server sends them.
type api struct {
	lists, watches rest.Interface
	namespace      string
}

func newAPI(config *rest.Config, namespace string) (api, error) {
	config = dynamic.ConfigFor(config)
	config.QPS = -1 // The pages of a list are sequential.

	listClient, err := rest.HTTPClientFor(config)
	if err != nil {
		return api{}, errKubeconfig
	}

	// With one transport, a replay's list and watch reach the same API server behind a load balancer.
	watchClient := &http.Client{Transport: listClient.Transport, Timeout: watchDuration + time.Minute}

	lists, listsErr := rest.UnversionedRESTClientForConfigAndClient(config, listClient)
	watches, watchesErr := rest.UnversionedRESTClientForConfigAndClient(config, watchClient)

	if listsErr != nil || watchesErr != nil {
		return api{}, errKubeconfig
	}

	return api{lists: lists, watches: watches, namespace: namespace}, nil
}

func (a api) request(client rest.Interface, k kind) *rest.Request {
	return client.Get().AbsPath(k.path(a.namespace)).SetHeader("Accept", runtime.ContentTypeJSON).Param("labelSelector", k.labels.String())
}

// listAll fills objects, and calls listed with each list's resource version.
func (a api) listAll(ctx context.Context, objects *longhorn.Objects, listed func(k kind, resourceVersion string)) error {
	for _, k := range kinds(objects) {
		resourceVersion, err := a.list(ctx, k)
		if err != nil {
			return err
		}

		listed(k, resourceVersion)
	}

	return nil
}

// list reads all objects of a kind. It specifies no resource version, so the data is as recent as the request.
// It returns the resource version of the list, or "" for an optional kind that is absent.
func (a api) list(ctx context.Context, k kind) (resourceVersion string, err error) {
	var page metav1.ListMeta

	for {
		page, err = a.listPage(ctx, k, pageSize, page.Continue)

		switch {
		case k.optional && apierrors.IsNotFound(err):
			return "", nil
		case err != nil:
			return "", fmt.Errorf("list %s: %w", k.GroupKind(), err)
		case page.Continue == "":
			return page.ResourceVersion, nil
		}
	}
}

// listPage adds one page of a list to the kind's items. The token of the first page is empty.
func (a api) listPage(ctx context.Context, k kind, limit int, token string) (metav1.ListMeta, error) {
	body, err := a.request(a.lists, k).Param("limit", strconv.Itoa(limit)).Param("continue", token).Stream(bounded.Streamed(ctx))
	if err != nil {
		return metav1.ListMeta{}, err
	}

	page, err := decodePage(json.NewDecoder(body), k.items)

	return page, errors.Join(err, body.Close())
}

// decodePage reads a list while it arrives. A response that ends early is an error.
func decodePage(decoder *json.Decoder, items collection) (page metav1.ListMeta, err error) {
	err = eachMember(decoder, func() error {
		switch key, err := decoder.Token(); {
		case err != nil:
			return err
		case key == "metadata":
			return decoder.Decode(&page)
		case key == "items":
			return eachMember(decoder, func() error {
				_, err := items.put(decoder.Decode)

				return err
			})
		default:
			return decoder.Decode(&json.RawMessage{})
		}
	})

	return page, err
}

// eachMember calls read for each member of the next JSON object or array.
func eachMember(decoder *json.Decoder, read func() error) error {
	if opening, err := decoder.Token(); err != nil || opening == nil { // JSON null has no members.
		return err
	}

	for decoder.More() {
		if err := read(); err != nil {
			return err
		}
	}

	_, err := decoder.Token()

	return err
}

// event is a change of an object, or a bookmark. The watch has sent every change up to its resource version.
type event struct {
	action          watch.EventType
	name            string
	resourceVersion string
	object          json.RawMessage
}

// applyTo applies the event to a collection, and reports whether that changed the collection.
func (e event) applyTo(items collection) (changed bool, err error) {
	switch e.action {
	case watch.Bookmark:
		return false, nil
	case watch.Deleted:
		items.remove(e.name)

		return true, nil
	default:
		return items.put(func(into any) error { return json.Unmarshal(e.object, into) })
	}
}

// watch handles the events after a resource version for a duration, or until the API server ends the watch, and
// returns the version to resume from. An empty version starts with the existing objects.
func (a api) watch(ctx context.Context, k kind, resourceVersion string, duration time.Duration, handle func(event) error) (string, error) {
	body, err := a.request(a.watches, k).Param("watch", "true").Param("resourceVersion", resourceVersion).
		Param("allowWatchBookmarks", "true").Param("timeoutSeconds", strconv.Itoa(int(duration.Seconds()))).Stream(bounded.Streamed(ctx))
	if err != nil {
		return resourceVersion, err
	}

	defer body.Close() //nolint:errcheck // Nothing was written.

	for decoder := json.NewDecoder(body); ; {
		var next metav1.WatchEvent
		if err := decoder.Decode(&next); errors.Is(err, io.EOF) {
			return resourceVersion, nil
		} else if err != nil {
			return resourceVersion, err
		}

		// The object of an error event is a Status.
		var header struct {
			Metadata struct{ Name, ResourceVersion string }
			Message  string
		}

		switch err = json.Unmarshal(next.Object.Raw, &header); {
		case err != nil:
		case next.Type == string(watch.Error):
			err = errors.New(header.Message)
		default:
			err = handle(event{
				action: watch.EventType(next.Type), name: header.Metadata.Name, resourceVersion: header.Metadata.ResourceVersion, object: next.Object.Raw,
			})
		}

		if err != nil {
			return resourceVersion, err
		}

		resourceVersion = header.Metadata.ResourceVersion
	}
}
