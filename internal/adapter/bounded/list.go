// SPDX-License-Identifier: Apache-2.0

package bounded

import (
	"context"
	"errors"
	"fmt"
	"iter"

	"github.com/siderolabs/gen/xslices"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

const (
	pageSize = 500

	// MaxKept is the limit of what one read keeps in memory.
	MaxKept = 64 << 20
)

// ErrTooMuch names that limit.
var ErrTooMuch = fmt.Errorf("the result exceeds the limit of %d MiB", MaxKept>>20)

// Lister is the List method of one of client-go's typed clients.
type Lister[L client.ObjectList] = func(context.Context, metav1.ListOptions) (L, error)

// From returns the Lister of an uncached reader. Each page is a copy of the empty list.
func From[L client.ObjectList](reader client.Reader, empty L, namespace string) Lister[L] {
	return func(ctx context.Context, options metav1.ListOptions) (L, error) {
		page, _ := empty.DeepCopyObject().(L)

		selector, err := labels.Parse(options.LabelSelector)
		if err != nil {
			return page, err
		}

		return page, reader.List(ctx, page, client.InNamespace(namespace), client.MatchingLabelsSelector{Selector: selector},
			client.Limit(options.Limit), client.Continue(options.Continue))
	}
}

// Pods wraps list to filter each page by keep. In a large cluster, even the pods of one DaemonSet can exceed MaxKept.
func Pods(list Lister[*corev1.PodList], keep func(*corev1.Pod) bool) Lister[*corev1.PodList] {
	return func(ctx context.Context, options metav1.ListOptions) (*corev1.PodList, error) {
		page, err := list(ctx, options)
		if err == nil {
			page.Items = xslices.Filter(page.Items, func(pod corev1.Pod) bool { return keep(&pod) })
		}

		return page, err
	}
}

// Volumes wraps list to filter each page by keep.
func Volumes(list Lister[*corev1.PersistentVolumeList], keep func(*corev1.PersistentVolume) bool) Lister[*corev1.PersistentVolumeList] {
	return func(ctx context.Context, options metav1.ListOptions) (*corev1.PersistentVolumeList, error) {
		page, err := list(ctx, options)
		if err == nil {
			page.Items = xslices.Filter(page.Items, func(pv corev1.PersistentVolume) bool { return keep(&pv) })
		}

		return page, err
	}
}

// Pages reads a list one page at a time, and ends after an error. If a page exceeds MaxResponse, it continues with smaller ones.
func Pages[L client.ObjectList](ctx context.Context, list Lister[L], options metav1.ListOptions) iter.Seq2[L, error] {
	return func(yield func(L, error) bool) {
		for options.Limit = pageSize; ; {
			page, err := list(ctx, options)
			limitIgnored := options.ResourceVersion == "0" // The API server's cache may then return everything at once.
			options.ResourceVersion = ""

			if errors.Is(err, ErrResponseTooLarge) && options.Limit > 1 {
				if !limitIgnored {
					options.Limit = max(options.Limit/8, 1)
				}

				continue
			}

			if !yield(page, err) || err != nil || page.GetContinue() == "" {
				return
			}

			options.Continue = page.GetContinue()
		}
	}
}

// List reads all pages of a built-in kind and returns them as one list, without the large fields that Ichor never uses.
// It fails if the items exceed MaxKept.
func List[L client.ObjectList](ctx context.Context, list Lister[L], options metav1.ListOptions) (last L, _ error) {
	var (
		items []runtime.Object
		size  int
	)

	keep := func(item runtime.Object) error {
		trim(item)
		items = append(items, item)

		if encodable, ok := item.(interface{ Size() int }); ok {
			size += encodable.Size()
		}

		if size > MaxKept {
			return ErrTooMuch
		}

		return nil
	}

	for page, err := range Pages(ctx, list, options) {
		if last = page; err == nil {
			err = meta.EachListItem(page, keep)
		}

		if err != nil {
			return last, err
		}
	}

	return last, meta.SetList(last, items)
}

func trim(item runtime.Object) {
	if object, ok := item.(metav1.Object); ok {
		object.SetManagedFields(nil)
		delete(object.GetAnnotations(), corev1.LastAppliedConfigAnnotation)
	}

	if node, ok := item.(*corev1.Node); ok {
		node.Status.Images = nil
	}
}
