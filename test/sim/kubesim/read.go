// SPDX-License-Identifier: Apache-2.0

package kubesim

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/watch"
)

func (s *Server) existing(r *request) (*stored, error) {
	if found := s.get(r.kind.resource, r.key()); found != nil {
		return found, nil
	}

	return nil, apierrors.NewNotFound(r.kind.resource, r.Name)
}

// responseType returns the API version and kind in which the client wants objects.
func (r *request) responseType() (apiVersion, kind string) {
	if strings.Contains(r.Header.Get("Accept"), "as=PartialObjectMetadata") {
		return metav1.SchemeGroupVersion.String(), "PartialObjectMetadata"
	}

	return r.kind.ToAPIVersionAndKind()
}

// show returns an object as the client wants it.
func (r *request) show(object *stored) any {
	if apiVersion, kind := r.responseType(); kind != r.kind.Kind {
		return map[string]any{"apiVersion": apiVersion, "kind": kind, "metadata": object.Object["metadata"]}
	}

	return object.json
}

func (r *request) present(object *stored, err error) (any, error) {
	if err != nil {
		return nil, err
	}

	return r.show(object), nil
}

// selector returns the test of whether a list or a watch includes an object.
func (r *request) selector() (func(*stored) bool, error) {
	byLabel, labelErr := labels.Parse(r.URL.Query().Get("labelSelector"))
	byField, fieldErr := fields.ParseSelector(r.URL.Query().Get("fieldSelector"))

	return func(object *stored) bool {
		if object == nil || (r.Namespace != "" && object.GetNamespace() != r.Namespace) {
			return false
		}

		values := fields.Set{}

		for _, requirement := range byField.Requirements() {
			if value, found, _ := unstructured.NestedFieldNoCopy(object.Object, strings.Split(requirement.Field, ".")...); found {
				values[requirement.Field] = fmt.Sprint(value)
			}
		}

		return byField.Matches(values) && (byLabel.Empty() || byLabel.Matches(labels.Set(object.GetLabels())))
	}, errors.Join(labelErr, fieldErr)
}

func (s *Server) serveList(r *request) (any, error) {
	selected, err := r.selector()
	if err != nil {
		return nil, err
	}

	objects, revision := s.list(r.kind.resource, selected)

	items := make([]any, len(objects))
	for i, object := range objects {
		items[i] = r.show(object)
	}

	apiVersion, kind := r.responseType()

	return map[string]any{
		"apiVersion": apiVersion, "kind": kind + "List", "items": items, "metadata": metav1.ListMeta{ResourceVersion: strconv.FormatInt(revision, 10)},
	}, nil
}

func (s *Server) watch(w http.ResponseWriter, r *request) {
	selected, err := r.selector()
	if err != nil {
		respond(w, nil, err)

		return
	}

	encoder := json.NewEncoder(w)
	send := func(event watch.EventType, object any) {
		_ = encoder.Encode(map[string]any{"type": event, "object": object}) //nolint:errchkjson // The request's context ends when the client has gone.
	}

	// The watches of informers stay open, because resuming them every few virtual minutes would only cost CPU time.
	var timeout <-chan time.Time
	if seconds, _ := strconv.Atoi(r.URL.Query().Get("timeoutSeconds")); seconds > 0 && seconds < 60 {
		timeout = time.After(time.Duration(seconds) * time.Second)
	}

	for revision := s.sendInitialEvents(r, selected, send); ; delay(latency) {
		changes, next, err := s.since(r.kind.resource, revision)
		if err != nil {
			send(watch.Error, statusOf(err))

			return
		}

		for _, c := range changes {
			revision = c.revision

			switch was, is := selected(c.before), !c.deleted && selected(c.after); {
			case was && is:
				send(watch.Modified, r.show(c.after))
			case is:
				send(watch.Added, r.show(c.after))
			case was:
				send(watch.Deleted, r.show(c.after))
			}
		}

		_ = http.NewResponseController(w).Flush()

		select {
		case <-next:
		case <-timeout:
			return
		case <-r.Context().Done():
			return
		}
	}
}

// sendInitialEvents sends the existing objects unless the watch resumes. It returns the revision from which the watch continues.
func (s *Server) sendInitialEvents(r *request, selected func(*stored) bool, send func(watch.EventType, any)) int64 {
	streamsList := r.URL.Query().Get("sendInitialEvents") == "true"

	if revision, _ := strconv.ParseInt(r.URL.Query().Get("resourceVersion"), 10, 64); revision > 0 && !streamsList {
		return revision
	}

	objects, revision := s.list(r.kind.resource, selected)
	for _, object := range objects {
		send(watch.Added, r.show(object))
	}

	if streamsList {
		apiVersion, kind := r.responseType()
		send(watch.Bookmark, map[string]any{"apiVersion": apiVersion, "kind": kind, "metadata": metav1.ObjectMeta{
			ResourceVersion: strconv.FormatInt(revision, 10), Annotations: map[string]string{metav1.InitialEventsAnnotationKey: "true"},
		}})
	}

	return revision
}
